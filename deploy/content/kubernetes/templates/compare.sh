applied={{ params["kubernetes-applied"] | default(value="") | shell }}

# Names the settings that Muster does not change in a running cluster, if they differ from the profile.
compare_settings() (
    stored=$(stored_version)
    [ "$stored" = "$version" ] || fault "$cluster runs $stored, but kubernetes-version is $version; run kubernetes-upgrade"
    use_own_version
    lasting_configuration >wanted.yaml
    [ -n "$applied" ] || exit 0
    printf %s "$applied" | diff --ignore-trailing-space - wanted.yaml | sed -n 's/^< */was /p; s/^> */now /p' >differences
    [ -s differences ] || exit 0
    fault "The settings of kubeadm have changed since $cluster was created ($(paste -s -d ';' differences | sed 's/;/; /g'))"
    fault "Undo that, or reconfigure the cluster and run muster params unset kubernetes-applied --profile kubernetes-$cluster"
)
