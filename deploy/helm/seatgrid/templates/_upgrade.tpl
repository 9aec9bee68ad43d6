{{/*
Refuses an upgrade that would stop a node while another is down. Takes the root context and the
checksum of the new pod template.

Kubernetes replaces the pods from the highest ordinal down. It waits for those that it has replaced,
but not for a lower one that is down, and a pod's stop hook can only delay its stop.
*/}}
{{- define "seatgrid.checkUpgrade" }}
{{- $root := first . }}
{{- if $root.Release.IsUpgrade }}
{{- $name := printf "%s-node" $root.Release.Name }}
{{- $live := lookup "apps/v1" "StatefulSet" $root.Release.Namespace $name }}
{{- $restartsPods := ne (dig "metadata" "annotations" "checksum/pod" "" $live) (last .) }}
{{- if $restartsPods }}

{{- /* Nodes that this upgrade adds or removes are not restarted. */}}
{{- $values := $root.Values.node }}
{{- $liveFirst := dig "spec" "ordinals" "start" $values.firstId $live }}
{{- $liveEnd := add $liveFirst (dig "spec" "replicas" $values.replicas $live) }}
{{- $first := max $liveFirst $values.firstId | int }}
{{- $end := min $liveEnd (add $values.firstId $values.replicas) | int }}

{{- $ready := list }}
{{- $down := list }}
{{- range $id := untilStep $first $end 1 }}
{{- $pod := lookup "v1" "Pod" $root.Release.Namespace (printf "%s-%d" $name $id) }}
{{- $isReplacedFirst := eq (add1 $id) (int64 $end) }}
{{- $isAccepted := has (toString $id) (toStrings $values.acceptDown) }}
{{- if include "seatgrid.isReady" $pod }}
{{- $ready = append $ready $id }}
{{- else if not (or $isReplacedFirst $isAccepted) }}
{{- $down = append $down $id }}
{{- end }}
{{- end }}

{{- /* If no node is ready, there is no quorum to lose, and the upgrade may be the repair. */}}
{{- if and $ready $down }}
{{- $ids := join "," $down }}
{{- fail (printf "the pod of node %s is not ready, and this upgrade would stop another node meanwhile, which can stop all sales; repair it first, or accept that with --set 'node.acceptDown={%s}'" $ids $ids) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty if a pod is ready and is not being deleted. Takes the pod. */}}
{{- define "seatgrid.isReady" }}
{{- if not (dig "metadata" "deletionTimestamp" "" .) }}
{{- range dig "status" "conditions" list . }}
{{- if and (eq .type "Ready") (eq .status "True") }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}
