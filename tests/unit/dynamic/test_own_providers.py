"""A user's own dynamic provider, whose code Pulumi stores, works beside cloudlet's."""

import base64

import dill
from pulumi.dynamic import ResourceProvider
from pulumi.dynamic.dynamic import serialize_provider

from components import pulumi_compat  # noqa: F401  (its import patches the SDK)


def test_a_provider_that_no_module_exports_runs_after_it_was_stored():
    suffix = "!"

    class Own(ResourceProvider):
        def check(self, olds, news):
            try:
                return [olds[key] + suffix for key in news]
            except KeyError:
                return "missing"

    stored = dill.loads(base64.b64decode(serialize_provider(Own())))
    assert type(stored) is not Own
    assert (stored.check({"a": "1"}, "a"), stored.check({}, "a")) == (["1!"], "missing")
