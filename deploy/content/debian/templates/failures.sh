# stop TEXT: shows the text and never returns. The installer's other consoles have a shell and the log.
stop() {
    touch $files/stopped
    {
        printf 'Template: muster/stopped\nType: error\nDescription: The install has stopped\n'
        printf '%s\n' "$1" | sed '/^$/d; s/^/ /; $!s/$/\n ./'
    } >$files/templates
    db_x_loadtemplatefile $files/templates d-i
    while sleep 1; do
        db_input critical muster/stopped
        db_go
    done
}

# report_failure TEXT: reports the first failure, with apt's last error and the end of the log.
# Lines with the token are left out.
report_failure() {
    [ ! -e $files/stopped ] || return 0
    touch $files/stopped
    muster_report failed "$1
$({
    grep ' in-target: E: ' /var/log/syslog | grep -v '/t/\|://[^ ]*[@?]' | tail -n 1
    tail -n 100 /var/log/syslog | grep -v '/t/\|DEBUG\| kernel: ' | tail -n 7
} | cut -c 17-146)"
}

fail() {
    report_failure "$1"
    stop "$1"
}

# must COMMAND…: ends the install if the command fails.
must() { "$@" || fail "This command ended with status $?: $*"; }

# The installer has no hook for failures: it shows a dialog and waits. Its scripts all do that by db_input, which
# succeeds only if the dialog will be shown. Its compiled programs write to the log first.
watch_for_failures() {
    cat >>/usr/share/debconf/confmodule <<END
db_input() { _db_cmd "INPUT \$@" || return; sh $self dialog "\$2" || true; }
END
    sh $self watch </dev/null >/dev/null 2>&1 3>&- 4>&- 5>&- 6>&- &
}

stage_dialog() {
    db_metaget "$1" description
    report_failure "The installer has stopped at $1: $RET"
}

stage_watch() {
    tail -f /var/log/syslog | while read -r line; do
        case $line in
            *choose-mirror*"mirror does not support"*)
                report_failure "The mirror does not answer, or lacks this release. Check the params mirror and http-proxy. Mirror: $(cat $files/mirror)" ;;
            *anna*"no packages matching running kernel"*)
                report_failure "The mirror has no modules for this installer. Run: muster media add "{{ medium.system | shell }} ;;
            *anna*"bad d-i Packages file"* | *anna*"package retrieval failed"*)
                report_failure "The installer cannot load its parts from the mirror. Mirror: $(cat $files/mirror)" ;;
            *main-menu*"Menu item "*" failed"*)
                report_failure "A step of the installer has failed." ;;
        esac
    done
}
