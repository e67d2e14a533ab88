# Completion of muster for bash. To load it: source <(muster completion bash)
_muster() {
    local program=${1/#\~\//$HOME/}
    # An alias cannot be called from here.
    type -P -- "$program" >/dev/null || program=muster
    mapfile -t COMPREPLY < <("$program" completion bash --line="${COMP_LINE:0:COMP_POINT}" --replace="$2" 2>/dev/null)
    if [[ ${COMPREPLY[0]-} == */ ]]; then
        compopt -o nospace 2>/dev/null
    fi
    return 0
}
complete -F _muster muster muster-client
