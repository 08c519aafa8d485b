"""Commands that write the files of a lab: new-lab, add, secret and lock."""
