"""Reads the counts on a benchmark's command line. With 0, a benchmark would measure nothing."""

import argparse


def count(text: str) -> int:
    """Reads a whole number from 1 on."""
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"{text!r} is no count; write 1 or more")
    return int(text)


def counts(text: str) -> list[int]:
    """Reads one or more counts, with commas or spaces between them."""
    return [count(word) for word in text.replace(",", " ").split() or [text]]
