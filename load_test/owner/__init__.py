"""A campaign in which an owner acts during and after the faults, and follows cloudlet's advice."""
