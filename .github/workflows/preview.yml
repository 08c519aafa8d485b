# Adds a comment to each pull request, with what it would change in each lab. A preview reaches no phone
# and changes nothing. Without any settings, it compares the pull request with its base commit.
#
# To compare with what a lab really runs, set these in the repository's settings:
#   variable PULUMI_BACKEND_URL             where `up` keeps the state, such as s3://labs?region=eu-north-1
#   secret   PULUMI_CONFIG_PASSPHRASE_<LAB> one lab's passphrase, as in PULUMI_CONFIG_PASSPHRASE_ROOM_2
#   secret   PULUMI_CONFIG_PASSPHRASE       the passphrase of all other labs
#   secrets  AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY   for s3:// and KMS; others have other names
#   secret   PULUMI_ACCESS_TOKEN            for Pulumi Cloud, whose URL is https://api.pulumi.com
# A private submodule needs the input `token` or `ssh-key` of the second checkout.
# If git ignores a stack's env files or secret files, add a step that writes them from secrets.
#
# A plan runs the code of the pull request. So this workflow uses `pull_request`, not
# `pull_request_target`: then GitHub gives a pull request from a fork no secrets and no right to write.
# Its plans are in the run's summary. But everyone who may push a branch to this repository can read
# these secrets.
name: preview

on:
  pull_request:

permissions: {}

concurrency:
  group: preview-${{ github.ref }}
  cancel-in-progress: true

jobs:
  labs:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    outputs:
      names: ${{ steps.find.outputs.names }}
      passphrases: ${{ steps.find.outputs.passphrases }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 2
      - id: find
        run: |
          shopt -s nullglob
          labs=()
          for file in Pulumi.*.yaml; do
            if [ "$file" = Pulumi.lab.yaml ] && grep -q '^# An example' "$file" && ! grep -q secure: "$file"; then
              echo "- $file has no plan, because it is the example without secrets" >>"$GITHUB_STEP_SUMMARY"
            else
              lab=${file#Pulumi.}
              labs+=("${lab%.yaml}")
            fi
          done
          git diff --name-only --no-renames --diff-filter=D HEAD^ -- 'Pulumi.*.yaml' |
            sed 's/.*/- & has no plan, because it is deleted; that does not stop its lab/' >>"$GITHUB_STEP_SUMMARY"
          jq -nr --args '$ARGS.positional | "names=\(tojson)", "passphrases=\(
            map({(.): ("PULUMI_CONFIG_PASSPHRASE_" + (ascii_upcase | gsub("[^A-Z0-9]"; "_")))}) | add | tojson
          )"' "${labs[@]}" >>"$GITHUB_OUTPUT"

  preview:
    needs: labs
    if: ${{ needs.labs.outputs.names != '[]' }}
    strategy:
      fail-fast: false
      matrix:
        lab: ${{ fromJSON(needs.labs.outputs.names) }}
    name: preview of ${{ matrix.lab }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      pull-requests: write # the comment
    env:
      PULUMI_HOME: ${{ github.workspace }}/.cloudlet/pulumi # where cloudlet puts the plugins
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          submodules: recursive
          # GitHub checks out a merge, whose first parent is the base. A submodule needs the base's commit, too.
          fetch-depth: 0
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version: "3.15"
      # Without a command it only installs Pulumi, which cloudlet then finds.
      - uses: pulumi/actions@8e5e406f4007fca908480587cb9893c07090f58d # v7.0.0
        with:
          pulumi-version: 3.281.0
      - id: install
        run: |
          if [ -f cloudlet/__init__.py ]; then
            make ready # a clone of cloudlet
          else
            python3 -m venv .venv
            .venv/bin/python -m pip install -r requirements.txt
            .venv/bin/python -m cloudlet ready
          fi
      # The plan goes into no log, because GitHub obeys lines of a log that begin with two colons.
      - id: plan
        env:
          LAB: ${{ matrix.lab }}
          BACKEND: ${{ matrix.lab != 'dev' && github.secret_source == 'Actions' && vars.PULUMI_BACKEND_URL || '' }}
          PASSPHRASE: ${{ matrix.lab != 'dev' && (secrets[fromJSON(needs.labs.outputs.passphrases)[matrix.lab]] || secrets.PULUMI_CONFIG_PASSPHRASE) || '' }}
          PULUMI_ACCESS_TOKEN: ${{ matrix.lab != 'dev' && secrets.PULUMI_ACCESS_TOKEN || '' }}
          AWS_ACCESS_KEY_ID: ${{ matrix.lab != 'dev' && secrets.AWS_ACCESS_KEY_ID || '' }}
          AWS_SECRET_ACCESS_KEY: ${{ matrix.lab != 'dev' && secrets.AWS_SECRET_ACCESS_KEY || '' }}
        run: |
          # Pulumi would take even an empty variable for a value.
          if [ -n "$BACKEND" ]; then export PULUMI_BACKEND_URL="$BACKEND"; fi
          if [ -n "$PASSPHRASE" ]; then export PULUMI_CONFIG_PASSPHRASE="$PASSPHRASE"; fi
          status=0
          .venv/bin/python -m cloudlet preview --markdown --base HEAD^ --stack "$LAB" >"$RUNNER_TEMP/plan.md" || status=$?
          cat "$RUNNER_TEMP/plan.md" >>"$GITHUB_STEP_SUMMARY"
          exit "$status"
      # One comment for each lab, which each push rewrites. A plan that failed has the errors.
      - if: ${{ !cancelled() && steps.plan.conclusion != 'skipped' && github.event.pull_request.head.repo.full_name == github.repository && github.actor != 'dependabot[bot]' }}
        env:
          GH_TOKEN: ${{ github.token }}
          ISSUES: repos/${{ github.repository }}/issues
          NUMBER: ${{ github.event.pull_request.number }}
          MARK: <!-- cloudlet plan ${{ matrix.lab }} -->
        run: |
          cd "$RUNNER_TEMP" || exit
          printf '%s\n\n' "$MARK" >comment.md
          # GitHub refuses a comment of more than 65,536 characters. Only whole lines are safe.
          if [ "$(wc -c <plan.md)" -gt 60000 ]; then
            printf 'The summary of the run has the rest of this plan.\n\n' >>comment.md
            head -c 60000 plan.md | sed '$d' >>comment.md
          else
            cat plan.md >>comment.md
          fi
          own='.[] | select(.user.login == "github-actions[bot]" and (.body | startswith(env.MARK))) | .id'
          id=$(gh api --paginate "$ISSUES/$NUMBER/comments" --jq "$own" | tail -n 1)
          if [ -n "$id" ]; then
            gh api --silent --method PATCH "$ISSUES/comments/$id" --field body=@comment.md
          else
            gh api --silent "$ISSUES/$NUMBER/comments" --field body=@comment.md
          fi
