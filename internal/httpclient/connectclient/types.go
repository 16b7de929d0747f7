package connectclient

import (
	"encoding/json"
)

// Info describes a connector.
type Info struct {
	Name   string            `json:"name"`
	Type   string            `json:"type"` // source or sink
	Config map[string]string `json:"config"`
}

// Status holds the states of a connector and its tasks.
type Status struct {
	Name      string  `json:"name"`
	Type      string  `json:"type"`
	Connector State   `json:"connector"`
	Tasks     []State `json:"tasks"`
}

// RunningTasks returns the number of tasks in the state RUNNING.
func (s Status) RunningTasks() (n int) {
	for _, t := range s.Tasks {
		if t.State == "RUNNING" {
			n++
		}
	}
	return n
}

// State is the state of a connector or a task.
type State struct {
	ID     *int   `json:"id,omitempty"` // nil for a connector
	State  string `json:"state"`
	Worker string `json:"worker_id"`
	Trace  string `json:"trace,omitempty"`
}

// Entry is a connector in the expanded list.
type Entry struct {
	Info   Info   `json:"info"`
	Status Status `json:"status"`
}

// Action is a request to change the state of a connector.
type Action string

// The actions.
const (
	Pause  Action = "pause"
	Resume Action = "resume"
	Stop   Action = "stop"
)

// Offsets holds the positions of a connector.
type Offsets struct {
	Offsets []struct {
		Partition json.RawMessage `json:"partition"`
		Offset    json.RawMessage `json:"offset"`
	} `json:"offsets"`
}

// Plugin describes a connector class. Only Moldau's workers return About and Also.
type Plugin struct {
	Class   string   `json:"class"`
	Type    string   `json:"type"`
	Version string   `json:"version,omitempty"`
	About   string   `json:"about,omitempty"`
	Also    []string `json:"also,omitempty"`
}

// Property is the definition of a property of a connector class.
type Property struct{ Name, Type string }

// Validation is the result of validating a configuration.
type Validation struct {
	Errors  int `json:"error_count"`
	Configs []struct {
		Value struct {
			Name   string
			Errors []string
		}
	}
}
