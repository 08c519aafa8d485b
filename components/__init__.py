"""Phones, the swarm and the stacks of a lab, as Pulumi components.

A file here makes resources that a plan names; helpers are in folders by subject. A run has
this order. Each line names a component's file, and then the files of its parts:

roll_call
phone: contact, step, docker_config, wifi, facts, condition
sent_images, copies, registry, volume_homes
swarm: swarm_init, membership, known_managers, swarm_end
proxy_site, floating_address, volume_labels, docker_host (its ssh runs dial)
stack, with stack_links between stacks:
    stack_images: image, locked_images, built_image, cached_image, delivered_image, compatibility
    stack_objects: fixed_names, external, kept_network, shared_object, templated_content
    taken_over, rollout

Only old states name lost_volumes and scale. pulumi_compat has the patches of Pulumi's SDK.
"""

from pathlib import Path

# Users' programs import modules from here that have moved: `components.lab_edge` is found as
# `components/old_names/lab_edge.py`.
__path__.append(str(Path(__file__).parent / "old_names"))
