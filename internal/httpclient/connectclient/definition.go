package connectclient

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"
)

// Definition is the body of a request that creates a connector.
type Definition struct {
	Name         string `json:"name"`
	Config       Values `json:"config"`
	InitialState string `json:"initial_state"`
}

// ConnectorName returns the name of the connector that a worker creates for the definition.
func (d Definition) ConnectorName() string {
	return cmp.Or(strings.TrimSpace(d.Name), strings.TrimSpace(d.Config.Given()["name"]))
}

// Values holds the properties in a request. A null property is nil.
type Values map[string]*value

// Given returns the properties that are not null.
func (v Values) Given() map[string]string {
	out := make(map[string]string, len(v))
	for name, text := range v { //det:ok the result is a map
		if text != nil {
			out[name] = string(*text)
		}
	}
	return out
}

// value is the value of a property. JSON numbers and booleans are accepted and stored as written.
type value string

func (v *value) UnmarshalJSON(text []byte) error {
	switch text[0] {
	case '"':
		return json.Unmarshal(text, (*string)(v))
	case '{', '[':
		return errors.New("a property value must be a string, number or boolean")
	}
	*v = value(text)
	return nil
}
