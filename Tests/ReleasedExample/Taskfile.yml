# https://taskfile.dev
version: "3"

vars:
  HELIX: '{{.HELIX | default "helix-infra"}}'

tasks:
  default:
    desc: List the available tasks
    silent: true
    cmds: [task --list]

  validate:
    desc: Check inventory and playbooks for errors
    cmds: ['{{.HELIX}} validate {{.CLI_ARGS}}']

  plan:
    desc: Show what apply would change, for example  task plan -- --limit worker
    cmds: ['{{.HELIX}} plan {{.CLI_ARGS}}']

  apply:
    desc: Plan, ask for approval, and apply the changes
    interactive: true
    cmds: ['{{.HELIX}} apply {{.CLI_ARGS}}']

  status:
    desc: Show the health of the cluster; exits with 1 when unhealthy
    cmds: ['{{.HELIX}} status {{.CLI_ARGS}}']

  inventory:
    desc: Show hosts and groups as a tree
    cmds: ['{{.HELIX}} inventory --graph {{.CLI_ARGS}}']

  upgrade:
    desc: Upgrade the cluster to the version in cluster.yaml
    interactive: true
    cmds: ['{{.HELIX}} apply playbooks/upgrade.yaml {{.CLI_ARGS}}']

  upgrade:status:
    desc: Show the progress of an upgrade, for example  task upgrade:status -- --watch
    cmds: ['{{.HELIX}} upgrade status {{.CLI_ARGS}}']

  secrets:
    desc: Find secrets that must not be committed
    cmds: ['{{.HELIX}} secrets check {{.CLI_ARGS}}']

  bootstrap:
    desc: Create the Secrets that Flux needs for decryption
    interactive: true
    cmds: ['{{.HELIX}} secrets bootstrap {{.CLI_ARGS}}']
