. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

for rendering; do
    is_new "$rendering/preseed.cfg" || continue
    # It gets a database of its own. An unknown type is only a warning to it.
    printf 'Config: none\nTemplates: none\n\nName: none\nDriver: File\nFilename: %s\n' "$PWD/debconf.dat" >debconf.conf
    DEBCONF_SYSTEMRC=debconf.conf LC_ALL=C debconf-set-selections -c "$rendering/preseed.cfg" 2>&1 | tee said >&2
    [ ! -s said ]
done
echo '`debconf-set-selections`'
