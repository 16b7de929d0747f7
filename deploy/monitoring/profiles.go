package monitoring

import "encoding/json"

// Pyroscope's IDs of the profiles that a node pushes.
const (
	cpuProfile       = "process_cpu:cpu:nanoseconds:cpu:nanoseconds"
	heapProfile      = "memory:inuse_space:bytes:space:bytes"
	allocatedProfile = "memory:alloc_space:bytes:space:bytes"
)

// profilesDashboard returns the dashboard for the profiles that nodes and services push to moldau.pyroscope.url.
func profilesDashboard() ([]byte, error) {
	const (
		plugin = "grafana-pyroscope-datasource"
		nodes  = `{service_name="$service",cluster=~"$cluster",node=~"$node"}`
		// Only CPU samples have the label room.
		subsystems = `{service_name="$service",cluster=~"$cluster",node=~"$node",room=~"$subsystem"}`
	)
	source := object{"type": plugin, "uid": "${datasource}"}
	var panels []object
	// add adds a graph with a series for each value of the label by, or a flame graph if by is empty.
	add := func(title, profile, selector, by string, x, y, w, h int) {
		target := object{"refId": "A", "datasource": source, "profileTypeId": profile, "labelSelector": selector, "queryType": "profile", "groupBy": []string{}}
		p := object{
			"id": len(panels) + 1, "type": "flamegraph", "title": title, "datasource": source, "targets": []object{target},
			"gridPos": object{"x": x, "y": y, "w": w, "h": h},
		}
		if by != "" {
			target["queryType"], target["groupBy"] = "metrics", []string{by}
			p["type"], p["options"] = "timeseries", options("timeseries")
		}
		panels = append(panels, p)
	}
	add("CPU by node", cpuProfile, subsystems, "node", 0, 0, 12, 8)
	add("CPU by subsystem", cpuProfile, subsystems, "room", 12, 0, 12, 8)
	add("CPU", cpuProfile, subsystems, "", 0, 8, 24, 16)
	add("Heap in use by node", heapProfile, nodes, "node", 0, 24, 12, 8)
	add("Allocations by node", allocatedProfile, nodes, "node", 12, 24, 12, 8)
	add("Heap in use", heapProfile, nodes, "", 0, 32, 24, 16)
	add("Allocations", allocatedProfile, nodes, "", 0, 48, 24, 16)

	labelValues := func(name, title, label string) object {
		return object{
			"name": name, "label": title, "type": "query", "datasource": source, "refresh": 2,
			"query":      object{"type": "labelValue", "profileTypeId": cpuProfile, "labelName": label},
			"includeAll": true, "allValue": ".*", "current": object{"text": "All", "value": "$__all"},
		}
	}
	text, err := json.MarshalIndent(object{
		"uid": "moldau-profiles", "title": "Moldau / Profiles", "description": "Continuous CPU and memory profiles from Pyroscope.",
		"tags": []string{"moldau", "kafka"}, "timezone": "browser", "schemaVersion": 39, "editable": true,
		"time": object{"from": "now-1h", "to": "now"}, "panels": panels, "annotations": object{"list": []any{}},
		"templating": object{"list": []object{
			{"name": "datasource", "label": "Pyroscope", "type": "datasource", "query": plugin},
			{
				"name": "service", "label": "Service", "type": "custom", "current": object{"text": "moldau", "value": "moldau"},
				"query": "moldau,moldau-registry,moldau-connect,moldau-sql,moldau-console,moldau-rest,moldau-mirror,moldau-balancer",
			},
			labelValues("cluster", "Cluster", "cluster"), labelValues("node", "Node", "node"), labelValues("subsystem", "Subsystem", "room"),
		}},
	}, "", "  ")
	return append(text, '\n'), err
}
