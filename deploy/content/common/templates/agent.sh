# muster_agent COMMAND…: installs the agent in the new system, which COMMAND enters.
muster_agent() (
    "$@" sh -c {{ agent.install | shell }} </dev/null && exit 0
    muster_report failed "the agent of param install-agent could not be installed: status $?"
    exit 1
)
