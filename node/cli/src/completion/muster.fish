# Completion of muster for fish. To load it: muster completion fish | source
function __muster_complete
    set -l words (commandline --current-process --tokenize --cut-at-cursor)
    set -l program (string replace --regex '^~/' "$HOME/" -- $words[1])
    set -l line (string escape --no-quoted -- $words)
    set -l current (commandline --current-token --cut-at-cursor)
    $program completion fish --line="$line $current" 2>/dev/null
end
complete --command muster --command muster-client --no-files --keep-order --arguments '(__muster_complete)'
