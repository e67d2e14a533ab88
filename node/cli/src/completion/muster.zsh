#compdef muster muster-client
# Completion of muster for zsh. To load it, after compinit: source <(muster completion zsh)
_muster() {
    local program=${${(Q)words[1]}/#\~\//$HOME/} result=1
    local line="${words[1,CURRENT-1]} ${compstate[quote]}$PREFIX"
    local -a found directories
    found=(${(f)"$($program completion zsh --line=$line 2>/dev/null)"})
    directories=(${(M)found:#*/})
    found=(${found:#*/})
    # zsh would quote the tilde.
    if [[ $PREFIX == \~* ]]; then
        _files
        return
    fi
    _describe directory directories -S '' && result=0
    _describe value found && result=0
    return result
}

# From a directory in $fpath, this file is itself the first call.
if [[ $funcstack[1] == _muster ]]; then
    _muster "$@"
else
    compdef _muster muster muster-client
fi
