{% include "kubernetes/start.sh" %}
output kubernetes-founder "$uuid"
