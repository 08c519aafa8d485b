"""Applications from a catalogue of templates: `search` and `add NAME`."""
