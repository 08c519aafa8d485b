"""One module for each command: ``new_lab.run`` is ``cloudlet new-lab``.

The help and TAB load all of them, so a handler imports slow modules inside its function.
"""
