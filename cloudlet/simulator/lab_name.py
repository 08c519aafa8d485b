"""Valid names of simulated labs. `cloudlet.make` also imports this module under Python 3.9."""

import re

PATTERN = re.compile(r"[a-z][a-z0-9-]{0,19}")
RULE = "1 to 20 of a-z, 0-9 and -, and start with a letter"
