# build.sh fills in the version, the files and the scripts.
Name: muster
Version: %{muster_version}
Release: %{muster_release}
Summary: Highly available provisioning of bare-metal machines
License: Apache-2.0
# gnupg2 has gpgv, which checks the signatures of mirrors.
Requires: gnupg2
Requires(pre): coreutils, sed
Requires(post): systemd, coreutils, sed
Requires(preun): systemd
Recommends: ipxe-bootimgs-x86
Recommends: openssh-clients
# The scripts in /usr/share/muster would add their interpreters and tools.
%global __requires_exclude_from ^/usr/share/
# The files are final: nothing is to be stripped, compressed or split off.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

%description
Three or more nodes hold machines, leases, templates and boot content in Raft,
and every node answers DHCP, TFTP, HTTP boot and the API: machines boot and
install also while a node is down or upgraded.

%install
cp -a %{muster_files}/. %{buildroot}

%pre -f %{muster_scripts}/pre

%post -f %{muster_scripts}/post

%preun -f %{muster_scripts}/preun

%postun -f %{muster_scripts}/postun

%files
%defattr(-,root,root,-)
/usr/bin/muster
/usr/lib/muster
/usr/lib/systemd/system/muster.service
/usr/lib/sysusers.d/muster.conf
/usr/share/muster
/usr/share/bash-completion/completions/muster
/usr/share/fish/vendor_completions.d/muster.fish
/usr/share/zsh/site-functions/_muster
%doc /usr/share/doc/muster
%doc /usr/share/man/man1/*
%license /usr/share/licenses/muster
