#compdef vipctl
# Completion of vipctl for zsh: commands and options with their descriptions, and the names of nodes and VIPs.
local -a offers
offers=(${(f)"$(${words[1]} complete -o wide -- "${(@)words[2,CURRENT]}" 2>/dev/null)"})
if (( $#offers )); then
    offers=(${${offers//:/\\:}/$'\t'/:})
    _describe vipctl offers -Q
else
    compset -P '--*='
    _files
fi
