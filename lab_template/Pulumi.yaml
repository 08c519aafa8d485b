# Each Pulumi.<lab>.yaml describes a lab. Its keys begin with `cloudlet:`, whatever the name here.
name: cloudlet
description: A Docker Swarm out of old phones, and the applications that run on it.
runtime:
  name: python
  options:
    # Otherwise a uv.lock or poetry.lock, here or in a folder above, decides which Python runs.
    toolchain: pip
