{% include "kubernetes/download.sh" %}
{% include "kubernetes/programs.sh" %}
{% include "kubernetes/runtime.sh" %}
{% include "kubernetes/containerd.sh" %}
{% include "kubernetes/images.sh" %}

# A retry runs only the step that has failed. So each step that needs these things first catches up with what has been
# corrected or uploaded since.
prepare_runtime() {
    fetch_programs
    use_programs
    install_runtime
    configure_containerd
}
