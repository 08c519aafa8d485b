"""An image's VOLUME gets a named volume."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from cloudlet.operations.volumes import mounted
from components.compose import ComposeError, load
from components.compose.model import ImageVolumes
from components.images.builds import dockerfile_volumes
from components.placement import diagnostics, protection, writers
from components.placement.constraints import Node
from components.placement.pipeline import Ingress, place
from components.services.specs.disk_marks import sent_mounts
from components.services.specs.docker_spec import service_spec
from components.state import volumes as legacy_volumes
from components.storage.folders import last_deployment
from components.storage.folders.image_mounts import ImageMounts
from components.storage.updates.coverage import Coverage
from components.storage.volumes import in_swarm
from tests.support.compose_app import ROLLOUT, ComposeApp
from tests.unit.services.specs.test_docker_spec import AROUND

VOLUME = "app_of-web-store-data"


class App(ComposeApp):
    def up(self, declared=("/store/data/",), cached=None):
        """Returns the service."""
        self.asked = []

        def query(image):
            self.asked.append(image)
            return declared

        mounts = ImageMounts(last=self.last, query=query, cached=lambda _: cached)
        return self.remember(mounts.add(self.plan(), {}, self.folder)).services["web"]


def targets(service):
    return [it.target for it in service.mounts]


@pytest.fixture
def app(tmp_path):
    made = App(tmp_path)
    made.describe("./d:/store")
    return made


@pytest.fixture
def released(app):
    app.last = last_deployment.parse([{"type": ROLLOUT, "inputs": {"service": "app_web"}}])
    return app


def test_it_is_the_volume_that_the_bare_path_would_get(app):
    service = app.up()
    assert service.mounts[1].source == VOLUME
    app.describe("./d:/store", "/store/data")
    assert app.up().mounts[::-1] == service.mounts


def test_an_unchanged_service_needs_no_registry(app):
    assert (app.up(), app.asked) == (app.up(), ["web:1"])
    assert app.asked == []


@pytest.mark.parametrize(("keys", "declared"), [({"image": "web:2"}, None), ({"user": "0"}, [])])
def test_the_volume_stays_if_the_registry_is_away_or_the_tag_has_moved(app, keys, declared):
    before = app.up()
    app.describe("./d:/store", **keys)
    assert app.up(declared).mounts == before.mounts


def test_up_warns_if_neither_a_registry_nor_the_state_knows_the_paths(app):
    def warnings(**options):
        spec = ImageMounts(last=app.last, **options).add(app.plan(), {}, app.folder)
        return [it for it in spec.warnings if "VOLUME" in it]

    assert "services.web" in "".join(warnings(asks_registries=True))
    assert not warnings()
    assert not warnings(asks_registries=True, query=lambda _: [])
    app.up()
    app.describe(image="web:2")
    assert not warnings(asks_registries=True)


def test_a_refused_lookup_is_repeated_until_the_registry_answers(app):
    assert [targets(app.up(None)) for _ in range(2)] == [["/store"]] * 2
    assert targets(app.up()) == ["/store", "/store/data"]
    app.up()
    assert app.asked == []


def test_a_running_service_gets_it_with_its_next_edit(released):
    assert [targets(released.up()) for _ in range(2)] == [["/store"]] * 2
    released.describe("./d:/store", environment={"A": "1"})
    assert targets(released.up()) == ["/store", "/store/data"]


def test_reverting_a_failed_edit_keeps_the_volume_that_got_the_data(released):
    released.last = replace(released.last, volumes=frozenset({VOLUME}))
    assert "/store/data" in targets(released.up(cached=["/store/data"]))


@pytest.mark.parametrize(
    "keys",
    [
        {"deploy": {"labels": {"cloudlet.leaves-volume": "yes"}}},
        {"tmpfs": "/store/data"},
    ],
)
def test_disposable_data_gets_none_until_the_file_changes(app, keys):
    app.describe(**keys)
    assert not [it for it in app.up().mounts if it.type == "volume"]
    app.describe()
    assert app.up().mounts[0].source == VOLUME


def under_file(last, keys="", **lookups):
    text = f"services: {{web: {{image: 'web:1', {keys}}}}}"
    spec = load(text, source="app.yml", stack="app", variables={}, read=lambda path: path)
    return ImageMounts(last=last, **lookups).add(spec, {}, Path())


def state_with(**inputs):
    return last_deployment.parse([{"type": ROLLOUT, "inputs": {"service": "app_web", **inputs}}])


def sources(spec):
    return [it.source for it in spec.services["web"].mounts]


@pytest.mark.parametrize("last", [last_deployment.NOTHING, state_with()], ids=["new", "running"])
@pytest.mark.parametrize(
    ("keys", "declared"),
    [("", ["/store/data"]), ("volumes: [/store/data]", []), ("volumes: [/store/data]", None)],
)
def test_under_file_a_service_gets_it_without_an_edit(last, keys, declared):
    assert sources(under_file(last, keys, query=lambda _: declared)) == [VOLUME]


def test_under_file_it_stays_without_a_registry_once_up_has_recorded_it():
    first = under_file(state_with(), query=lambda _: ["/store/data"])
    last = state_with(image_volumes=last_deployment.image_record(first.image_volumes["web"]))
    again = under_file(last, query=pytest.fail, query_unread=pytest.fail)
    assert again.services == first.services


def test_a_preview_names_the_restart_of_a_running_service_or_that_it_cannot_know():
    assert sources(under_file(state_with(), query_unread=lambda _: ["/store/data"])) == [VOLUME]
    (warning,) = under_file(state_with(), query_unread=lambda _: None).warnings
    assert "restarts once" in warning
    assert not under_file(last_deployment.NOTHING, query_unread=pytest.fail).warnings


def placed(deploy, image="web:1", keys="", **ingress):
    text = f"services: {{web: {{image: '{image}', deploy: {deploy}, {keys}}}}}"
    spec = load(text, source="app.yml", stack="app", variables={}, read=lambda path: path)
    spec = ImageMounts(query=lambda _: ["/store/data"]).add(spec, {}, Path())
    return place({"app": spec}, Ingress(**ingress))["app"]


def test_each_replica_has_its_own_volume_and_all_stay_on_one_phone():
    service = placed("{replicas: 3}").services["web"]
    names = [VOLUME, f"{VOLUME}.slot-2", f"{VOLUME}.slot-3"]
    assert [*service.pinned_volumes] == names
    for stopped in (False, True):
        spec = service_spec(replace(service, stopped=stopped, attachments=()), "web:1", [], AROUND)
        (sent,) = sent_mounts(spec)
        assert sent["Source"] == VOLUME + '{{if ne .Task.Slot "1"}}.slot-{{.Task.Slot}}{{end}}'
        assert in_swarm.mounted(spec, names) == names


@pytest.mark.parametrize(
    "deploy", ["{mode: global}", "{replicas: 2, placement: {max_replicas_per_node: 1}}"]
)
def test_tasks_on_different_phones_have_one_guarded_volume_on_each(deploy):
    spec = placed(deploy)
    service = spec.services["web"]
    assert (sources(spec), service.pinned_volumes, bool(service.guard_port)) == ([VOLUME], (), True)


SPREAD = [
    "replicas: 2, placement: {max_replicas_per_node: 1}",
    "replicas: 4, placement: {max_replicas_per_node: 2}",
    "replicas: 2, placement: {preferences: [{spread: node.labels.shelf}]}",
]
FLOATING = {"routing": "host", "entry_phone": "a", "entry_moves": True}


@pytest.mark.parametrize("deploy", SPREAD)
def test_spread_replicas_do_not_keep_their_stack_from_failover(deploy):
    def errors(keys):
        services = f"web: {{image: web, deploy: {{{deploy}}}, {keys}}}, db: {{image: db}}"
        text = f"{{services: {{{services}}}, volumes: {{own: }}}}"
        spec = load(text, source="app.yml", stack="app", variables={}, read=lambda path: path)
        stacks = place(
            {"app": ImageMounts(query=lambda _: ["/a"]).add(spec, {}, Path())}, Ingress()
        )
        nodes = [Node(name=name, role="manager") for name in "abc"]
        return [*protection.errors(stacks, ["app"], nodes)]

    assert errors("") == []
    assert "app_own, which gets no standby" in "".join(errors("volumes: ['own:/b']"))


@pytest.mark.parametrize("deploy", [*SPREAD, "replicas: 1", "replicas: 2"])
def test_the_commands_know_the_volumes_of_spread_replicas(deploy):
    service = replace(placed(f"{{{deploy}}}").services["web"], attachments=())
    spec = service_spec(service, "web:1", [], AROUND)
    spec |= {"Name": "app_web", "Labels": {"com.docker.stack.namespace": "app"}}
    volumes = mounted.parse([{"Spec": spec}]).values()
    assert {volume.is_spread for volume in volumes} == {deploy in SPREAD}


@pytest.mark.parametrize("deploy", [*SPREAD, "replicas: 3"])
def test_one_phrase_leaves_the_volumes_of_all_replicas_without_a_backup(deploy):
    (phrase,) = Coverage.of(placed(f"{{{deploy}}}")).phrases
    coverage = Coverage.of(placed(f"{{{deploy}, labels: {{cloudlet.accept: {phrase}}}}}"))
    assert (coverage.names, coverage.lacking) == ([], {})


def test_replicas_behind_a_floating_address_have_one_volume_on_each_manager():
    spec = placed("{replicas: 2}", keys="ports: ['80:80']", **FLOATING)
    assert (spec.services["web"].mode, sources(spec)) == ("global", [VOLUME])
    assert not diagnostics.errors([spec], Ingress(**FLOATING), [Node(name="a", role="manager")])
    single = placed("{replicas: 1}", keys="ports: ['80:80']", **FLOATING).services["web"]
    assert (single.mode, single.pinned_volumes) == ("replicated", (VOLUME,))


def test_replicas_that_host_routing_made_global_get_their_volume_without_an_edit():
    last, keys = state_with(replicas=-1), "deploy: {replicas: 2}"
    assert VOLUME in sources(under_file(last, keys, query=lambda _: ["/store/data"]))


def test_the_replicas_of_a_database_are_held_back_because_no_port_can_guard_them():
    assert not writers.refusals(placed("{replicas: 2}"))
    (refusal,) = writers.refusals(placed("{replicas: 2}", "postgres:17"))
    assert 'cloudlet.leaves-volume: "true"' in refusal


@pytest.mark.parametrize("deploy", [{"replicas": 2}, {"mode": "global"}])
def test_the_plan_names_the_restart_of_several_tasks_that_had_no_volumes(app, deploy):
    app.describe(deploy=deploy)
    replicas = deploy.get("replicas", -1)
    of_compose = {"folders": {}, "image": {"paths": [], "image": "", "definition": "none"}}
    lookups = {"query": pytest.fail, "query_unread": lambda _: ["/store/data"]}
    mounts = ImageMounts(last=state_with(replicas=replicas, storage=of_compose), **lookups)
    assert sources(mounts.add(app.plan(), {}, app.folder))[0] == VOLUME
    keys = f"deploy: {json.dumps(deploy)}"
    assert sources(under_file(state_with(replicas=replicas), keys, **lookups))[0] == VOLUME


def test_an_unedited_service_that_host_routing_made_global_keeps_its_tasks():
    assert sources(under_file(state_with(replicas=-1), query=lambda _: ["/store/data"])) == []


def test_a_built_image_has_its_own_volumes_and_those_of_its_base(app):
    app.describe(build=".")
    app.write({"Dockerfile": b"FROM store:1\nVOLUME /own\n"})
    assert (targets(app.up()), app.asked) == (["/own", "/store/data"], ["store:1"])


@pytest.mark.parametrize(
    ("target", "expected"),
    [("", ("db:17", ["/a b", "/srv/c", "/e"])), ("tools", ("", ["/cache"]))],
)
def test_only_the_built_stage_and_its_ancestors_count(target, expected):
    text = """ARG V=16
        FROM --platform=$BUILDPLATFORM db:${V} AS base
        VOLUME ["/a b"]
        FROM scratch as tools
        VOLUME /cache
        FROM base
        ENV HOME=/srv
        volume $HOME/c \\
            $UNKNOWN /e
    """
    assert dockerfile_volumes.volumes(text, target, {"V": "17"}) == expected


@pytest.mark.parametrize(
    ("lines", "paths"),
    [
        ("FROM db:1 AS a; ENV D=/a; FROM go; ENV D=/b; FROM a; VOLUME $D", ["/a"]),
        ("ARG T=1; FROM go; ENV T=2; FROM db:$T", []),
        ("ARG D=/a; FROM go; ARG D=/b; FROM db:1; ARG D; VOLUME $D", ["/a"]),
        ('FROM db:1; ENV D="/a b" E=/c\\ d; VOLUME $D "$E"', ["/a b", "/c d"]),
        ("FROM db:1; ARG D='/a b'; VOLUME [\"${D}/c\"]", ["/a b/c"]),
        ("FROM db:1; ENV D /a b; VOLUME $D", ["/a b"]),
        ('FROM db:1; ENV D=/a OPTIONS="-e D=/b"; VOLUME $D', ["/a"]),
        ("FROM db:1; ENV D=/a; ENV D=/b E=$D; VOLUME $E", ["/a"]),
        ("FROM db:1; ARG D=/a E=$D/b; VOLUME $E", ["/a/b"]),
        ("FROM db:1; ENV D=/a; ARG D=/b; VOLUME $D", ["/b"]),
        ("ARG T; FROM db:${T:-1}; ARG D; VOLUME ${D:-/a}", ["/a"]),
        ("FROM db:1; ENV D=/b E=; VOLUME ${D:-/a} ${E:-/c}", ["/b", "/c"]),
        ("FROM db:1; VOLUME /a\\; b \\; /c", ["/ab", "/c"]),
        ("FROM db:1; COPY <<A <<-'B' /; volume = 3; A; from x; \tB; VOLUME /a", ["/a"]),
        ("FROM db:1; RUN echo '1 <<N' $((1<<N)); VOLUME /a", ["/a"]),
        ("FROM db:1; RUN echo $((1 <<N)); VOLUME /a", ["/a"]),
        ("FROM db:1; RUN cat <<\\END; volume 3; END; VOLUME /a", ["/a"]),
        ("FROM db:1; COPY <<END /motd; volume \\; END; VOLUME /a", ["/a"]),
        ("FROM db:1; RUN cat << END >/motd; volume 3; END; VOLUME /a", ["/a"]),
        ("FROM db:1; RUN cat <<\t 'END'; from x; END; VOLUME /a", ["/a"]),
        ("FROM db:1; RUN echo $((1 << N)); VOLUME /a", ["/a"]),
        ("FROM db:1; onbuild COPY <<END /motd; volume 3; END; VOLUME /a", ["/a"]),
        ("FROM go; ENV D=/b; FROM db:1; ARG D; VOLUME ${D:-/a}", ["/a"]),
        ('FROM db:1; ARG D A=/b; VOLUME ${D:-"/a"} ${D:-$A}', ["/a", "/b"]),
        ("FROM db:1; VOLUME ${OF_BASE_IMAGE:-/a}", []),
        ('FROM db:1; ENV "N" D; ARG $N=/a; VOLUME $D', ["/a"]),
        ("ARG A=db:1 B=${A:-other}; FROM $B", []),
        ("FROM db:1; VOLUME /a \\\r\r; \f;  /b", ["/a", "/b"]),
    ],
)
def test_variables_have_the_scopes_and_quotes_of_buildkit(lines, paths):
    assert dockerfile_volumes.volumes(lines.replace("; ", "\n"), "", {}) == ("db:1", paths)


@pytest.mark.parametrize(
    ("lines", "paths"),
    [
        ("# escape=`; FROM `; db:1; VOLUME /a `; /b", ["/a", "/b"]),
        ("# escape=`; FROM db:1; ENV D=C:\\; VOLUME /a\\b", ["/a\\b"]),
        ('# escape=`; FROM db:1; ENV W="C:\\" D=/a` b E="/c"; VOLUME $D $E', ["/a b", "/c"]),
        ("# escape=`; FROM db:1; RUN cat <<\\END; volume 3; END; VOLUME /a", ["/a"]),
        ("# check=skip=A, B\r; #ESCAPE = `\r; FROM db:1; VOLUME `; /a", ["/a"]),
        ("# a comment; # escape=`; FROM db:1; VOLUME \\; /a", ["/a"]),
        ("# unknown=1; # escape=`; FROM db:1; VOLUME \\; /a", ["/a"]),
        ("; # escape=`; FROM db:1; VOLUME \\; /a", ["/a"]),
        ("# escape=[; FROM db:1; VOLUME /a", ["/a"]),
    ],
)
def test_an_escape_directive_at_the_top_replaces_the_backslash(lines, paths):
    assert dockerfile_volumes.volumes(lines.replace("; ", "\n"), "", {}) == ("db:1", paths)


def test_a_path_keeps_its_volume_if_only_another_stage_sets_its_variable():
    text = "FROM go\nENV D=/a\nFROM db:1\nVOLUME $D/b"
    assert dockerfile_volumes.volumes(text, "", {}) == ("db:1", ["/a/b"])


@pytest.mark.parametrize("definition", ["457d409507b76eac", "unknown"])
def test_a_service_with_a_misread_path_is_not_restarted(app, definition):
    deploy_with_misread_path(app, definition)
    assert [targets(app.up([])) for _ in range(2)] == [["/my"]] * 2


def test_an_edit_adds_the_right_path_and_keeps_the_misread_one(app):
    deploy_with_misread_path(app, "457d409507b76eac")
    for user in ("1", "1", "2"):
        app.describe(build=".", user=user)
        assert targets(app.up([])) == ["/my", "/my data"]


def test_a_new_or_unchanged_service_needs_no_legacy_reader(app, monkeypatch):
    monkeypatch.setattr(legacy_volumes, "volumes", lambda *_: pytest.fail("read twice"))
    app.describe(build=".")
    app.write({"Dockerfile": b"FROM store:1\nVOLUME /own\n"})
    assert [targets(app.up([])) for _ in range(2)] == [["/own"]] * 2


def deploy_with_misread_path(app, definition):
    """Gives the application the state that the release c323d354 wrote."""
    app.describe(build=".")
    app.write({"Dockerfile": b'FROM store:1\nENV D="/my data"\nVOLUME $D\n'})
    stored = ImageVolumes(paths=("/my",), image="8cad0e92", definition=definition)
    app.last = replace(app.last, services={"app_web": stored})


@pytest.mark.parametrize(
    "lines", ["ENV A=$A$A\n" * 20, "ENV A=" + "$A" * 70_000], ids=["2", "many"]
)
def test_a_dockerfile_whose_variables_multiply_is_refused(app, lines):
    app.describe(build=".")
    app.write({"Dockerfile": f"FROM web:1\nENV A=ab\n{lines}".encode()})
    with pytest.raises(ComposeError, match=r"Dockerfile: a variable is longer than"):
        app.up()
