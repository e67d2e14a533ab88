# Makes a signed apt repository with the package `site-tools` in the folder `apt`, its key `repository.asc`, a private
# CA `ca.pem`, and a certificate `server.pem` for the operator's host.
set -eu
new_key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'
# shellcheck disable=SC2086 # A list of flags.
{
    openssl req -x509 $new_key -subj /CN=site -keyout ca.key -out ca.pem
    openssl req -x509 $new_key -subj /CN=packages -CA ca.pem -CAkey ca.key -keyout server.key -out server.pem \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:10.77.0.3
}

mkdir -p apt package/DEBIAN package/etc
echo 'from the repository of the site' >package/etc/site-tools
printf '%s\n' 'Package: site-tools' 'Version: 1' 'Architecture: all' 'Maintainer: site' 'Description: a test' >package/DEBIAN/control
dpkg-deb --build package apt/site-tools.deb

GNUPGHOME=$(mktemp -d)
export GNUPGHOME
trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT
gpg --batch --passphrase '' --quick-generate-key site ed25519 sign never
gpg --armor --export >repository.asc

cd apt
dpkg-scanpackages . >Packages
printf 'Date: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" "$(sha256sum <Packages | cut -c 1-64)" "$(wc -c <Packages)" |
    gpg --clearsign >InRelease
