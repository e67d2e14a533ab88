{% include "kubernetes/tasks/ask.sh" %}
case $(membership) in
    foreign) fail "It is in another cluster" ;;
    yes) [ "$(noted role)" = "$role" ] || fail "It has joined as $(noted role), and must leave to change its role" ;;
esac
