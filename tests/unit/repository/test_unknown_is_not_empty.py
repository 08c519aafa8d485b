"""A failure of git, ssh, Docker, a registry or restic does not become an empty answer.

The searches find each place that drops such a failure. Let it raise, or return ``None`` or the
error, so that the caller must decide. If the empty value is right, list the place with its reason.
"""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
# These folders imitate other programs.
NOT_SEARCHED = {"simulator", "stand_ins"}
BOUNDARY_ERRORS = {"PhoneError", "GitError", "RefusedError", "FailoverError", "SSHException"}
BOUNDARY_ERRORS |= {"SubprocessError", "CalledProcessError", "TimeoutExpired"}
# Their subclasses are mostly mistakes in files, but they catch the errors above, too.
GENERAL_ERRORS = {"CloudletError", "OperationError", "Exception", "BaseException"}
# They leave out the phones that fail.
PARTIAL_QUERIES = {"query_reachable"}
CONTAINERS = {"set", "frozenset", "dict", "list", "tuple"}


def places(reasons):
    return {place for names in reasons.values() for place in names.split()}


IN_PYTHON = {
    "the failure is the answer to the question": """
        builder_run.succeeds engine_api.is_good ssh._authenticates session.answers
        swarm_api.leader_of
        receiver.read_inventory ensure.version_of golang._version stock_image.find_login
        sections._output_of cabled_phone.probe recover._refuse_with_quorum""",
    "the value is the text of the fault": "page_problems._fault_behind_login",
    "only a registry's answer that the tag is missing is empty": "image_tags.digest",
    "the caller learns which phones have failed": """
        claiming.claim_reachable backup_status.collect_reports inventory.with_ages standby.ask
        image_records._read_phones carry_over.collect health._ask_swarm lab_lock._hold_lock
        moved.find password_changes._apply password_changes._give_earlier password_changes._forget
        inventory.with_folders""",
    "`status` reports the silent phone itself": "unsaved.collect",
    "`status` reports a configuration that does not load": "after_up._ask_for_copy",
    "the limited run warns of each stack that is left out": "stack_files.valid_stacks",
    "it asks only the phones that have just answered": "on_phones.list_all",
    "a loop asks again": """
        reboot._knows_all_nodes status.await_new_leader upgrade.members nftables._namespace_of
        backup_lineage.compare_restored switching.rescue needed_servers._is_ready""",
    "a later step needs the same phone or program, and reports its error": """
        postponed._ask password_changes.remember_repositories
        start_order._has_started settling.await_tasks free_name._refuse_replacement
        importer._swarm reboot.drill volume_homes._removed_members
        builder._has_requested_platforms""",
    "the empty value is the careful one: files stay, or the command refuses": """
        inventory._backup_keepers image._local_platforms secret_files._is_out
        locked_images._has_image one_time.has_ended_well data.kept_copies folders.homes""",
    "the last known value stays": """
        condition._login_drift disks._query_phones carry_over.running_images
        image.is_digest_deleted password_changes.read inventory._of_one_moment""",
    "it has another source": """
        release._git
        version.of_checkout folder_notes._load sent_images._is_on_same_network""",
    "the caller takes the empty value for unknown": """
        image_facts._in_any_registry image_facts._on_phone image_facts.look_up image_tags.find
        image_tags.version_of""",
    "a message or a table only lacks a detail": """
        failed_tasks.with_causes failure_record._ran_out_of_memory failure_record._read_log
        health_checks._read health_checks.has_health_check out_of_memory.was_killed
        last_day.graphs memory.collect update_copies.find""",
    "only a warning is left out, while the phone, the backup or the file is unreadable": """
        failover_resources.read image_volumes.declared_by recovery.stale_data_warnings
        unreachable_phones.warnings from_backup.before_update from_backup.named_in_files""",
}
IN_SHELL = {
    "without an answer it does nothing, or it fails": """
        engine.has_networks_of_old_swarm repair.majority_stays confine_tunnels.confine
        drain_phones.others_for drain_phones.phones exchange_names.check_swarm
        renew_certificate.leads renew_certificate.remove watchdog.is_down
        watchdog.restart_if_clock_was_behind watchdog.restart_if_stuck pauses.is_paused
        pauses.may_be_paused survey.space duplicate.refuse_used overlays.find_task_namespaces""",
    "the next step checks the result": """
        images.remove stores.delete volume_home.revive renew_certificate.share
        floating_address.hold""",
    "the next round asks again": "copies.visit copies.is_stack_due renew_certificate.stop_lego",
    "it has another source": "duplicate.volumes_folder preflight.main inventory.list_records",
    "only leftovers without data stay": "restore.remove_registry restore.remove_swarm_leftovers",
    "`status` learns from the survey that Docker does not answer": "tasks.report",
}


def names_in(node):
    names = (getattr(inner, "id", getattr(inner, "attr", "")) for inner in ast.walk(node))
    return set(filter(None, names))


def with_subclasses(errors, trees):
    classes = [node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
    bases = [(node.name, set().union(*map(names_in, node.bases))) for node in classes]
    found, more = set(), set(errors)
    while more:
        found |= more
        more = {name for name, parents in bases if found & parents}
        more -= found
    return found


def is_empty(node):
    """``None`` is not empty: pyright makes each caller handle it."""
    match node:
        case ast.Constant(value=value):
            return value is not None and not value
        case ast.List(elts=[]) | ast.Tuple(elts=[]) | ast.Dict(keys=[]):
            return True
        case ast.Call(func=called, args=[], keywords=[]):
            return bool(names_in(called) & CONTAINERS)
        case ast.Tuple(elts=parts) | ast.Call(args=parts):
            return any(map(is_empty, parts))
        case ast.IfExp(body=first, orelse=second):
            return is_empty(first) or is_empty(second)
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return bool(re.match("_?(NO_|NOTHING|EMPTY)", name))
    return False


def values_of(statements):
    """Returns the values that these statements return or assign."""
    nodes = (node for statement in statements for node in ast.walk(statement))
    return [
        node.value for node in nodes if isinstance(node, ast.Return | ast.Assign | ast.AnnAssign)
    ]


def falls_back(function, guarded):
    """Returns whether an empty value stands in for the result of the statements ``guarded``."""
    nodes = [node for statement in guarded for node in ast.walk(statement)]
    if any(isinstance(node, ast.Yield | ast.YieldFrom) for node in nodes):
        return True
    if any(isinstance(node, ast.Return) and node.value for node in nodes):
        later = [step for step in function.body if step.lineno > guarded[-1].end_lineno]
        return any(isinstance(step, ast.Return) and is_empty(step.value) for step in later)
    results = set()
    for node in nodes:
        if isinstance(getattr(node, "ctx", None), ast.Store):
            results |= names_in(node)
        elif isinstance(node, ast.Attribute) and node.attr in ("append", "add", "extend", "update"):
            results |= names_in(node.value)
    return any(
        isinstance(node, ast.Assign | ast.AnnAssign)
        and node.lineno < guarded[0].lineno
        and is_empty(node.value)
        and results & names_in(node)
        for node in ast.walk(function)
    )


def ignores_status(function):
    reads = names_in(function)
    return "stdout" in reads and "returncode" not in reads


def hides_failure(function, errors):
    for node in ast.walk(function):
        match node:
            case ast.With(items=items, body=body):
                suppressed = (names_in(item) for item in items if "suppress" in names_in(item))
                if errors & set().union(*suppressed) and falls_back(function, body):
                    return True
            case ast.Try(handlers=handlers, body=body):
                for handler in handlers:
                    if handler.type and not errors & names_in(handler.type):
                        continue
                    # It prints or keeps the error.
                    if handler.name:
                        continue
                    goes_on = isinstance(handler.body[-1], ast.Pass | ast.Continue)
                    if any(map(is_empty, values_of(handler.body))) or (
                        goes_on and falls_back(function, body)
                    ):
                        return True
            case ast.Call(func=called, keywords=keywords):
                is_unchecked = any(key.arg == "check" and is_empty(key.value) for key in keywords)
                name = ast.unparse(called)
                runs = name == "capture" or (name == "subprocess.run" and is_unchecked)
                if runs and ignores_status(function):
                    return True
                if names_in(called) & PARTIAL_QUERIES:
                    return True
    return False


def outer_functions(tree):
    for node in tree.body:
        if isinstance(node, ast.ClassDef):
            yield from outer_functions(node)
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield node


def python_places(sources):
    trees = [(name, ast.parse(text)) for name, text in sources]
    errors = with_subclasses(BOUNDARY_ERRORS, [tree for _, tree in trees]) | GENERAL_ERRORS
    return {
        f"{name}.{function.name}"
        for name, tree in trees
        for function in outer_functions(tree)
        if hides_failure(function, errors)
    }


QUERY = r"docker(?: \w+)? (?:ps|ls|inspect|info|images)\b|restic (?:snapshots|ls|list|stats|cat)\b"
# A function that is nothing but a query, such as folder_of.
WRAPPER = re.compile(
    rf"^(\w+)\(\) {{\s+(?:(?:timeout|bounded) \S+ )?(?:{QUERY}).*\s}}$", re.MULTILINE
)
DROPS_STATUS = re.compile(r"[^|]\|(?!\|)|\|\| (true|:|return 0|continue|echo|\w+='')")


def drops_status(line, queries):
    """Returns whether the line goes on with no output if its query fails."""
    line = re.sub(r"'[^']+'", "'…'", line)
    if not (query := queries.search(line)):
        return False
    before = line[: query.start()]
    # Only an assignment has the status of its command substitution.
    is_in_word = "$(" in before and not re.search(r"(?<!local )\b\w+=\$\([^()]*$", before)
    return is_in_word or bool(DROPS_STATUS.search(line[query.end() :] + " "))


def shell_places(sources):
    wrappers = "".join(
        rf"|{name}(?= [\"'\w])" for _, text in sources for name in WRAPPER.findall(text)
    )
    queries = re.compile(rf"(?<![\w/.$-])(?:{QUERY}{wrappers})")
    found = set()
    for name, text in sources:
        function, lines = "", text.replace("\\\n", " ").split("\n")
        for line, following in zip(lines, [*lines[1:], ""], strict=True):
            if start := re.match(r"(\w+)\(\) ", line):
                function = start[1]
            if line.lstrip().startswith("#"):
                continue
            takes_for_missing = "if ! " in line and "folder_of" in line
            is_unconfirmed = takes_for_missing and "confirm_missing" not in following
            if is_unconfirmed or drops_status(line, queries):
                found.add(f"{name}.{function}")
    return found


def test_no_python_code_takes_a_failure_for_an_empty_answer():
    files = (*ROOT.glob("components/**/*.py"), *ROOT.glob("cloudlet/**/*.py"))
    sources = [
        (file.stem, file.read_text()) for file in files if NOT_SEARCHED.isdisjoint(file.parts)
    ]
    assert python_places(sources) == places(IN_PYTHON)


def test_no_script_takes_a_failure_for_an_empty_answer():
    files = ROOT.glob("components/scripts/**/*.sh")
    assert shell_places([(file.stem, file.read_text()) for file in files]) == places(IN_SHELL)


@pytest.mark.parametrize(
    ("body", "is_found"),
    [
        ("try: return ask()\n except NoLeader: return []", True),
        ("try: return ask()\n except (OSError, TimeoutExpired): return -1, set[str]()", True),
        ("with suppress(PhoneError): return ask()\n return ''", True),
        ("found = {}\n with suppress(GitError): found = ask()", True),
        ("found = []\n try: found.append(ask())\n except Exception: pass", True),
        ("return subprocess.run(git, check=False).stdout", True),
        ("return query_reachable(ask, hosts)", True),
        ("try: return ask()\n except PhoneError: return None", False),
        ("try: return ask()\n except PhoneError as error: return str(error)", False),
        ("try: return ask()\n except FileNotFoundError: return []", False),
        ("with suppress(PhoneError): clean_up()", False),
    ],
)
def test_the_search_finds_each_form_in_python(body, is_found):
    source = f"class NoLeader(PhoneError): ...\ndef new():\n {body}"
    assert bool(python_places([("module", source)])) == is_found


@pytest.mark.parametrize(
    ("line", "is_found"),
    [
        ('[ -z "$(docker ps -q)" ] || die used', True),
        ('[ -z "$(users "$1")" ] || die used', True),
        ("for id in $(docker volume ls -q); do", True),
        ("local ids=$(docker ps -q)", True),
        ("ids=$(restic snapshots | sort)", True),
        ("ids=$(docker ps -q) || true", True),
        ('if ! folder_of "$1"; then', True),
        ('ids=$(timeout "$SECONDS" docker ps -q) || die failed', False),
        ("docker inspect --format '{{.a | b}}' x", False),
    ],
)
def test_the_search_finds_each_form_in_shell(line, is_found):
    source = f"users() {{\n\tdocker ps -q\n}}\nnew() {{\n\t{line}\n}}\n"
    assert bool(shell_places([("script", source)])) == is_found
