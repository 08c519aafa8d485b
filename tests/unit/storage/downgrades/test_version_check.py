"""No image starts unasked on data that a later one wrote, and no service leaves its data unseen."""

from dataclasses import replace

import pytest

from components.images.versions.release_order import ImageFacts
from components.storage.downgrades import image_history, version_messages
from components.storage.downgrades.downgrade_check import rule
from components.storage.downgrades.image_history import MAX_RUNS, History, ImageOrigin, ImageRun
from components.storage.downgrades.version_check import check, observe, older_than, undecided
from components.storage.downgrades.version_model import (
    Abandoned,
    DeployedService,
    Downgrade,
    Overtaken,
    PlannedService,
    Unordered,
    Unverified,
    VolumeState,
)
from components.storage.volumes.consent import Consent

DATA = {"data": "/data"}
OLD, NEW, NEWER = "app:1.0@sha256:a", "app:1.2@sha256:b", "app:1.3@sha256:c"


def run(image, origin=ImageOrigin.FILES, update=0):
    return ImageRun(image=image, origin=origin, update=update)


def history(*runs, target="/data"):
    return History(runs=tuple(run(it) if isinstance(it, str) else it for it in runs), target=target)


def ran(*runs, **more):
    return {"data": VolumeState(record={"x_web": history(*runs)}, **more)}


def plan(image, service="x_web", mounts=DATA, **more):
    return PlannedService(service=service, image=image, mounts=mounts, **more)


def live(image, service="x_web", mounts=DATA, **more):
    return DeployedService(service=service, stack=service[0], image=image, mounts=mounts, **more)


def downgrade(image, *later, service="x_web"):
    return Downgrade(service=service, volume="data", image=image, later=[*later])


def blocks(verdict):
    return bool(rule("x", verdict, Consent()).refusal)


UPDATED = run(NEW, ImageOrigin.UPDATE, 7)


@pytest.mark.parametrize("deployed", [[], [live(NEW)], [live("")], [live(OLD, is_running=False)]])
@pytest.mark.parametrize("image", [OLD, "app:1.0@sha256:f", "app:1.1@sha256:d", "app:0-alpine"])
def test_files_that_undo_an_update_stop_the_stack(image, deployed):
    verdict = check([plan(image)], deployed, ran(OLD, UPDATED))
    (finding,) = verdict.findings
    assert replace(finding, later=finding.later[-1:]) == downgrade(image, UPDATED)
    assert blocks(verdict)
    assert verdict.observed == {"data": {"x_web": history(OLD, UPDATED)}}


@pytest.mark.parametrize("image", [NEW, NEWER, "app:1.2", "app:0.9@sha256:b", ""])
def test_the_same_or_a_newer_image_starts(image):
    verdict = check([plan(image)], [live(NEW)], ran(OLD, UPDATED))
    assert (verdict.findings, blocks(verdict)) == ([], False)


@pytest.mark.parametrize("image", ["app:1.2@sha256:f", "app:1", "app", "db:1.0"])
def test_an_unknown_order_is_reported_and_does_not_stop(image):
    verdict = check([plan(image)], [live(NEW)], ran(OLD, UPDATED))
    assert verdict.findings == [Unordered(service="x_web", volume="data", image=image, last=NEW)]
    assert not blocks(verdict)


@pytest.mark.parametrize(
    ("old", "new", "wanted", "stops"),
    [
        ("app:latest@sha256:a", "app:latest@sha256:b", "app:latest@sha256:a", True),
        ("app:latest@sha256:a", "app:latest@sha256:b", "app:latest@sha256:c", False),
        ("app:stable@sha256:a", "app:edge@sha256:b", "app:stable@sha256:c", False),
        ("pg:16@sha256:a", "pg:16.4@sha256:b", "pg:16@sha256:c", False),
        (OLD, NEW, "ghcr.io/app:1.1@sha256:c", True),
        (OLD, "fork:0.1@sha256:b", OLD, True),
        (NEW, OLD, NEW, False),
        ("app:0", "app:v1.10", "app:1.9", True),
        ("app:0", "app:1.2-ls9", "app:1.2-ls8", True),
        ("app:0", "app:build-9", "app:8", False),
    ],
)
def test_tags_decide_what_is_older_and_otherwise_the_order_of_the_runs(old, new, wanted, stops):
    assert blocks(check([plan(wanted)], [], ran(old, run(new, ImageOrigin.UPDATE)))) is stops


def test_a_lower_tag_in_the_files_stops_the_stack_until_it_is_admitted():
    verdict = check([plan(OLD)], [live(NEW)], ran(OLD, NEW))
    assert (verdict.findings, blocks(verdict)) == ([downgrade(OLD, run(NEW))], True)
    assert verdict.admitted == {"data": {"x_web": history(OLD)}}


def test_an_update_stays_known_after_a_later_edit_of_the_files():
    volumes = ran(OLD, UPDATED, NEWER)
    assert check([plan(OLD)], [], volumes).findings[0].is_unexpected
    verdict = check([plan(NEW)], [], volumes)
    assert not verdict.findings[0].is_unexpected
    assert verdict.admitted["data"]["x_web"] == history(OLD, UPDATED)


@pytest.mark.parametrize("is_running", [True, False])
def test_an_image_from_portainer_stops_the_stack_and_is_recorded(is_running):
    verdict = check([plan(OLD)], [live("app:1.2", is_running=is_running)], ran(OLD))
    assert blocks(verdict)
    assert verdict.observed["data"]["x_web"] == history(OLD, run("app:1.2", ImageOrigin.MANUAL))


def test_a_kept_image_from_portainer_gets_its_digest_and_stays_protected():
    verdict = check([plan(NEW)], [live("app:1.2")], ran(OLD))
    assert verdict.admitted["data"]["x_web"] == history(OLD, run(NEW, ImageOrigin.MANUAL))


@pytest.mark.parametrize("image", [OLD, NEW])
def test_after_swarms_rollback_the_files_may_name_either_version(image):
    assert not check([plan(image)], [live(OLD)], ran(OLD, NEW)).findings


def test_without_a_record_a_version_that_the_files_named_is_not_blamed_on_portainer():
    verdict = check([plan(OLD)], [live(NEW, is_as_written=True)], {"data": VolumeState()})
    assert (verdict.findings, blocks(verdict)) == ([downgrade(OLD, run(NEW))], True)
    assert check([plan(OLD)], [live(NEW, is_as_written=True)], ran(OLD)).findings[0].is_unexpected


def test_without_a_record_the_running_version_counts():
    verdict = check([plan(OLD)], [live(NEW)], {"data": VolumeState()})
    assert blocks(verdict)
    assert verdict.observed["data"]["x_web"] == history(run(NEW, ImageOrigin.UNKNOWN))
    agreed = check([plan(NEW)], [live(NEW)], {"data": VolumeState()})
    assert agreed.admitted["data"]["x_web"] == history(NEW)


@pytest.mark.parametrize(
    ("before", "deployed", "earlier"),
    [((), [live(NEW)], [OLD]), ((NEW,), [], [OLD]), (("app:0", OLD), [], ["app:0", OLD])],
)
def test_an_update_is_recorded_with_the_image_before_it(before, deployed, earlier):
    updated = plan(NEW, origin=ImageOrigin.UPDATE, update=7, replaces=OLD)
    verdict = check([updated], deployed, ran(*before))
    assert verdict.admitted["data"]["x_web"] == history(*earlier, UPDATED)


def test_an_application_counts_for_the_volume_of_its_database():
    deployed = [live("db:1", "x_db"), live(NEW, mounts={}), live(NEWER, "y_web", {"own": "/data"})]
    verdict = check([plan("db:1", "x_db"), plan(OLD, mounts={})], deployed, {"data": VolumeState()})
    assert verdict.findings == [downgrade(OLD, run(NEW, ImageOrigin.UNKNOWN))]
    assert verdict.observed["data"]["x_web"].target == ""
    assert verdict.admitted == {"data": {"x_db": history("db:1"), "x_web": history(OLD, target="")}}


def test_a_service_on_a_different_volume_says_nothing_of_this_one():
    assert observe("data", {}, [live(NEW, mounts={"new": "/data"})]) == {}


@pytest.mark.parametrize("volumes", [{}, ran(OLD, UPDATED, is_empty=True)])
def test_any_version_starts_on_an_empty_volume(volumes):
    verdict = check([plan(OLD)], [live(NEW)], volumes)
    assert (verdict.findings, verdict.admitted) == ([], {"data": {"x_web": history(OLD)}})


def test_each_volume_is_checked():
    volumes = {"a": VolumeState(), **ran(OLD, UPDATED), "z": VolumeState()}
    verdict = check([plan(OLD, mounts={"a": "/a", **DATA, "z": "/z"})], [], volumes)
    assert verdict.findings == [downgrade(OLD, UPDATED)]
    assert [*verdict.admitted] == [*volumes]


def test_a_renamed_service_inherits_the_history():
    volumes = ran(OLD, UPDATED)
    assert blocks(check([plan(OLD, "y_web")], [], volumes))
    verdict = check([plan(NEW, "y_web")], [], volumes)
    assert verdict.admitted == {"data": {"y_web": history(OLD, UPDATED)}}


def test_a_service_that_gets_its_old_name_back_meets_the_versions_of_both_names():
    volumes = {
        "data": VolumeState(record={"x_web": history("app:0", OLD), "y_web": history(UPDATED)})
    }
    verdict = check([plan(OLD)], [], volumes)
    assert blocks(verdict)
    assert verdict.admitted == {"data": {"x_web": history("app:0", OLD)}}


@pytest.mark.parametrize(("image", "declared"), [(NEW, ["x_web"]), ("db:1", [])])
def test_a_second_service_on_a_volume_has_its_own_history(image, declared):
    verdict = check([plan(image, "y_web")], [], ran(UPDATED), declared)
    assert not verdict.findings
    assert verdict.admitted == {"data": {"x_web": history(UPDATED), "y_web": history(image)}}


@pytest.mark.parametrize("first", [plan(NEW, "y_web"), plan(NEWER)])
def test_a_stack_may_run_two_versions_of_one_image_but_not_on_one_volume(first):
    assert not check([first, plan(OLD, "y_tool", {"own": "/data"})], [], ran(UPDATED)).findings
    assert blocks(check([first, plan(OLD, "y_tool")], [], ran(UPDATED)))


@pytest.mark.parametrize("service", ["x_web", "x_renamed"])
def test_a_service_that_is_not_about_to_start_changes_no_history(service):
    verdict = check([plan("", service, {**DATA, "new": "/new"})], [], ran(OLD, UPDATED))
    assert verdict.admitted == {"data": {"x_web": history(OLD, UPDATED)}, "new": {}}
    assert not check([plan("", mounts={"new": "/data"})], [live(OLD)], ran(OLD)).findings


def test_reverted_source_is_a_new_build():
    first, second = "r:5080/x/web:f00d1e@sha256:a", "r:5080/x/web:0ddba1@sha256:b"
    verdict = check([plan(first, is_built=True)], [live(second)], ran(first, second))
    assert (verdict.findings, [it.image for it in verdict.new_images]) == ([], [first])
    assert verdict.admitted["data"]["x_web"] == history(first, second, first)


def test_a_copy_is_compared_with_the_deployed_services_of_its_stacks():
    record = {"x_web": history(OLD, UPDATED), "y_web": history(NEWER), "z_web": history(NEWER)}
    deployed = [
        live("db:1", "x_db"),
        live(OLD, mounts={}),
        live(OLD, "y_web", {}),
        live("", "z_web"),
    ]
    assert older_than("data", record, deployed) == [downgrade(OLD, UPDATED)]
    assert older_than("data", {"x_old": history(UPDATED)}, [live(OLD)]) == [downgrade(OLD, UPDATED)]
    assert not older_than("data", {"x_old": history(UPDATED)}, [live(OLD), live("", "x_old")])


@pytest.mark.parametrize("deployed", [[], [live(OLD)]])
def test_no_new_image_is_sent_to_a_volume_that_cannot_be_read(deployed):
    verdict = check([plan(NEW)], deployed, {"data": VolumeState(is_reachable=False)})
    assert verdict.findings == [Unverified(service="x_web", volume="data", image=NEW)]
    assert (blocks(verdict), verdict.observed, verdict.admitted) == (True, {}, {})


def test_a_home_that_is_off_blocks_nothing_else():
    planned = [plan(OLD), plan("", "x_built"), plan("tool:1", "x_tool", {})]
    assert not check(planned, [live(OLD)], {"data": VolumeState(is_reachable=False)}).findings


def test_a_home_that_is_off_does_not_hide_an_older_application():
    planned, deployed = [plan("db:1", "x_db"), plan(OLD, mounts={})], [live("db:1", "x_db")]
    volumes = {"data": VolumeState(is_reachable=False)}
    assert blocks(check(planned, [*deployed, live(NEW, mounts={})], volumes))


@pytest.mark.parametrize(
    ("service", "target", "deployed"),
    [
        ("x_web", "/data", [live("db:1", "x_db", {}), live(OLD)]),
        ("x_web", "/elsewhere", [live(OLD)]),
        ("x_web", "/data", []),
        ("y_web", "/data", [live(OLD)]),
    ],
    ids=["renamed volume", "new target", "after down", "renamed stack"],
)
def test_leaving_a_filled_volume_for_an_empty_one_is_reported(service, target, deployed):
    verdict = check([plan(OLD, service, {"new": target})], deployed, ran(OLD))
    left = Abandoned(service=service, volume="", target="/data", old="data")
    replaced = replace(left, volume="new", is_empty=True)
    assert verdict.findings == [replaced if target == "/data" else left]
    assert blocks(verdict)


def test_the_advice_for_a_renamed_folder_says_that_its_edits_would_end():
    left = Abandoned(service="y_web", volume="new", target="/html", old="data")
    assert "edits" not in version_messages.keep_volume(left)
    assert "your edits of ./html" in version_messages.keep_volume(replace(left, folder="./html"))


@pytest.mark.parametrize(
    ("mounts", "deployed", "volumes"),
    [
        ({"new": "/data"}, [live(OLD)], ran(OLD, is_empty=True)),
        ({"new": "/data"}, [live(OLD)], {}),
        ({"new": "/data"}, [live(OLD)], {**ran(OLD), "new": VolumeState()}),
        ({"data": "/old"}, [live(OLD)], ran(OLD, is_empty=True)),
        (DATA, [live(OLD, mounts={**DATA, "new": "/new"})], ran(OLD)),
        ({"new": "/data"}, [live(OLD, mounts={"@x": ""})], {**ran(OLD), "@x": VolumeState()}),
        ({**DATA, "new": "/cache"}, [], ran(OLD)),
        ({"new": "/data"}, [live("db:1", "z_db"), live(OLD, "y_web")], {"data": VolumeState()}),
    ],
)
def test_other_changes_of_volumes_are_not_reported(mounts, deployed, volumes):
    assert not check([plan(OLD, mounts=mounts)], deployed, volumes, ["y_web"]).findings


def test_each_renamed_volume_is_paired_with_its_own_old_name():
    planned = plan(OLD, mounts={"a2": "/a", "b2": "/b", "cache": "/cache"})
    deployed = live(OLD, mounts={"a": "/a", "b": "/b"})
    findings = check([planned], [deployed], {"a": VolumeState(), "b": VolumeState()}).findings
    assert [(it.old, it.volume) for it in findings] == [("a", "a2"), ("b", "b2")]


def test_a_tag_is_the_same_in_any_spelling_and_with_any_digest():
    assert image_history.is_same_tag("docker.io/library/app:1.0", OLD)
    assert not image_history.is_same_tag("app:1.2@sha256:a", OLD)


def test_a_record_keeps_only_its_last_runs():
    images = [f"app:{number}" for number in range(MAX_RUNS + 1)]
    assert history(*images[:-1]).with_run(run(images[-1])) == history(*images[1:])


def test_the_stored_form_of_a_record_stays_readable():
    text = (
        '{"services":{"x_web":{"runs":[{"image":"app:1.2@sha256:b","origin":"update","update":7}],'
        '"target":"/d\\u00e4ta"}}}'
    )
    record = {"x_web": history(UPDATED, target="/däta")}
    assert (image_history.parse(text), image_history.dump(record)) == (record, text)
    assert [*ImageOrigin] == ["files", "update", "manual", "unknown"]


@pytest.mark.parametrize("text", ["", "\0", "[]", "{}", '{"services":1}', '{"services":{"a":{}}}'])
def test_a_damaged_record_counts_as_missing(text):
    assert image_history.parse(text) == {}


def test_a_second_build_of_the_same_source_needs_no_backup():
    first, again = (f"r:5080/x/web:f00d1e@sha256:{digit}" for digit in "ac")
    verdict = check([plan(again, is_built=True)], [], ran(first))
    assert (verdict.findings, verdict.new_images) == ([], [])
    assert verdict.admitted["data"]["x_web"] == history(again)


def test_each_volume_that_a_renamed_stack_may_have_left_is_named():
    deployed = [live(OLD, "a_web", {"a": "/data"}), live(OLD, "b_web", {"b": "/data"})]
    planned = plan(OLD, imports={"data": "./data"})
    verdict = check([planned], deployed, dict.fromkeys("ab", VolumeState()))
    (line,) = version_messages.describe(verdict.findings)
    assert "imports ./data from this computer" in line
    assert "`name: a` or `name: b` at /data" in line


def test_a_removed_stack_with_the_same_database_is_not_taken_for_a_renamed_one():
    record = {"a_db": history("db:1"), "a_web": history("wiki:1", target="")}
    for image, olds in (("wiki:2", ["a"]), ("shop:1", [])):
        planned = [plan("db:1", "x_db"), plan(image, mounts={})]
        assert [
            it.old for it in check(planned, [], {"a": VolumeState(record=record)}).findings
        ] == olds


def test_a_return_to_an_earlier_volume_is_reported():
    volumes = {**ran(OLD), "new": VolumeState()}
    verdict = check([plan(OLD)], [live(OLD, mounts={"new": "/data"})], volumes)
    (line,) = version_messages.describe(verdict.findings)
    assert "leaves its data in new, and starts on its earlier data in data" in line


def test_an_image_keeps_its_version_when_the_files_call_it_latest():
    record = check([plan("app:latest@sha256:b")], [live(NEW)], ran(OLD, UPDATED)).admitted["data"]
    assert blocks(check([plan("app:1.1@sha256:d")], [], {"data": VolumeState(record=record)}))


FIRST, SECOND, THIRD = (f"app:latest@sha256:{it}" for it in "123")
FACTS = {
    image: ImageFacts(built=1_700_000_000 + number * 10**7, versions={"APP_VERSION": f"1.{number}"})
    for number, image in enumerate((FIRST, SECOND, THIRD))
}


def known(image):
    return ImageRun(image=image, facts=FACTS[image])


def data(**record):
    return {"data": VolumeState(record=record)}


@pytest.mark.parametrize(
    ("last", "facts"), [(SECOND, FACTS), (known(SECOND), {it: FACTS[it] for it in (FIRST, THIRD)})]
)
def test_the_facts_of_two_images_with_one_tag_order_them_and_are_recorded(last, facts):
    older, newer = (check([plan(it)], [], ran(last), facts=facts) for it in (FIRST, THIRD))
    assert older.findings == [downgrade(FIRST, known(SECOND))]
    assert older.admitted["data"]["x_web"] == history(known(FIRST))
    assert newer.findings == []
    assert newer.admitted["data"]["x_web"] == history(known(SECOND), known(THIRD))
    assert older_than("data", {"x_web": history(last)}, [live(FIRST)], facts) == older.findings


@pytest.mark.parametrize(
    ("image", "runs", "wanted"),
    [
        (THIRD, [FIRST, SECOND], {FIRST, SECOND, THIRD}),
        (THIRD, [FIRST, known(SECOND)], {FIRST, THIRD}),
        (THIRD, [FIRST, OLD, NEW, NEWER], {OLD, NEW, NEWER, THIRD}),
        (SECOND, [FIRST, SECOND], set()),
        (NEW, [OLD], set()),
        ("db:latest", [FIRST], set()),
    ],
)
def test_a_registry_is_asked_only_about_recent_images_that_nothing_else_orders(image, runs, wanted):
    assert undecided([plan(image)], [{}, {"x_web": history(*runs)}]) == wanted


def test_a_later_build_of_one_version_is_newer_only_under_the_same_tag():
    facts = ImageFacts(versions={"APP_VERSION": "1.0"})
    images = (OLD, "app:1.0@sha256:f", "app:v1.0@sha256:e")
    first, rebuilt, renamed = (ImageRun(image=it, facts=facts) for it in images)
    assert history(first, rebuilt, renamed).after(OLD, facts) == [rebuilt]


def test_the_stored_form_of_facts_and_accepted_images_stays_readable():
    text = (
        '{"services":{"x_web":{"runs":[{"image":"app:latest@sha256:1","origin":"files","update":0,'
        '"built":1700000000,"versions":{"APP_VERSION":"1.0"}}],"target":"/data","beside":["app:2"]}}}'
    )
    record = {"x_web": replace(history(known(FIRST)), beside=("app:2",))}
    assert (image_history.parse(text), image_history.dump(record)) == (record, text)


def test_an_older_image_beside_a_newer_service_is_reported_until_it_is_accepted():
    planned = [plan(FIRST, "y_job")]
    verdict = check(planned, [], ran(SECOND), ["x_web"], FACTS)
    behind = downgrade(FIRST, known(SECOND), service="y_job")
    assert verdict.findings == [replace(behind, peer="x_web")]
    assert not check(planned, [], data(**verdict.admitted["data"]), ["x_web"]).findings


def test_an_accepted_image_still_counts_after_the_service_has_run_it_itself():
    volumes = data(x_web=replace(history(OLD, UPDATED), beside=(NEW,)))
    assert blocks(check([plan(OLD)], [], volumes))


@pytest.mark.parametrize(
    ("deployed", "stops"),
    [
        ([live(OLD, "x_job")], False),
        ([live(OLD, "x_job", is_running=False)], True),
        ([live(OLD, "x_job", {}), live(NEW)], True),
    ],
)
def test_an_older_service_stops_nothing_if_it_already_runs_on_the_volume(deployed, stops):
    assert blocks(check([plan(OLD, "x_job")], deployed, ran(UPDATED), ["x_web"])) is stops


@pytest.mark.parametrize(
    ("other", "is_built", "stops"),
    [
        (history(OLD, UPDATED, target=""), False, True),
        (history(OLD, UPDATED, target=""), True, False),
        (history(UPDATED, target=""), False, False),
        (history(OLD, UPDATED), False, False),
    ],
)
def test_a_worker_is_compared_with_the_databases_clients_that_had_its_tag(other, is_built, stops):
    planned = [plan("db:1", "x_db"), plan(OLD, "x_worker", {}, is_built=is_built)]
    assert blocks(check(planned, [], data(x_web=other), ["x_web"])) is stops


def test_a_service_that_stays_behind_on_a_shared_volume_is_reported_once():
    deployed = [live(FIRST, "y_job")]
    verdict = check([plan(SECOND)], deployed, ran(FIRST), ["y_job"], FACTS)
    assert verdict.findings == [
        Overtaken(service="y_job", volume="data", image=FIRST, peer="x_web", newer=SECOND)
    ]
    assert not check([plan(SECOND)], deployed, data(**verdict.admitted["data"]), ["y_job"]).findings


@pytest.mark.parametrize(("image", "reported"), [(SECOND, [FIRST]), ("proxy:latest", [])])
def test_an_unknown_order_of_a_databases_client_matters_within_one_application(image, reported):
    volumes = data(x_db=history("db:1"), x_web=history(FIRST, target=""))
    findings = check([plan("db:1", "x_db"), plan(image, mounts={})], [], volumes).findings
    assert [it.last for it in findings] == reported


def test_an_unknown_order_beside_a_different_service_is_reported():
    assert check([plan(SECOND, "y_job")], [], ran(FIRST), ["x_web"]).findings == [
        Unordered(service="y_job", volume="data", image=SECOND, last=FIRST)
    ]
    assert not check([plan(FIRST, "y_job")], [], ran(FIRST), ["x_web"]).findings


def test_of_two_former_names_a_service_inherits_the_one_with_the_update():
    verdict = check([plan(NEW)], [], data(a_web=history(OLD, UPDATED), b_web=history(NEW)))
    assert verdict.admitted == {"data": {"x_web": history(OLD, UPDATED)}}


def test_a_running_older_image_replaces_the_newer_ones_in_the_history():
    assert observe("data", {"x_web": history(OLD, NEW)}, [live(OLD)]) == {"x_web": history(OLD)}


@pytest.mark.parametrize(
    ("newer", "older", "stops"),
    [
        ("postgres:17.6", "postgres:17.5", False),
        ("postgres:17.6-alpine", "postgres:17.2-alpine", False),
        ("app:1.24.4", "app:1.24.3", False),
        ("postgres:17.0", "postgres:16.9", True),
        ("postgres:9.6", "postgres:9.5", True),
        ("app:17.6", "app:17.5", True),
        ("app:1.25.0", "app:1.24.9", True),
        ("app:0.4.2", "app:0.4.1", True),
        ("app:2026.3.2", "app:2026.3.1", True),
        ("app:1.2.3-p2", "app:1.2.3-p1", True),
        ("app:1.2.3-p1", "app:1.2.3", True),
    ],
)
def test_only_an_earlier_patch_of_the_same_series_is_tried_without_a_label(newer, older, stops):
    verdict = check([plan(older)], [live(newer)], ran(newer))
    assert (blocks(verdict), len(verdict.findings)) == (stops, 1)


def test_an_earlier_patch_is_held_back_if_the_files_have_never_named_the_later_one():
    later = ImageRun(image="app:1.24.4", origin=ImageOrigin.UPDATE)
    assert blocks(check([plan("app:1.24.3")], [live(later.image)], ran(later)))
