package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

// object is the written form of a resource.
type object struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name string `json:"name"`
	} `json:"metadata"`
	Spec resource.Spec `json:"spec"`
}

func objectOf(r resource.Resource) object {
	o := object{APIVersion: resource.APIVersion, Kind: r.Spec.Kind(), Spec: r.Spec}
	o.Metadata.Name = r.Name
	return o
}

// List returns a value whose JSON form is a Kubernetes List of the resources. Load reads that form too.
func List(resources []resource.Resource) any {
	items := make([]object, len(resources))
	for i, r := range resources {
		items[i] = objectOf(r)
	}
	return map[string]any{"apiVersion": "v1", "kind": "List", "items": items}
}

// Write writes each resource as a YAML document.
func Write(w io.Writer, resources []resource.Resource) error {
	var out bytes.Buffer
	for _, r := range resources {
		out.WriteString("---\n")
		if err := encode(&out, objectOf(r)); err != nil {
			return fmt.Errorf("write %s %s: %w", r.Spec.Kind(), r.Name, err)
		}
	}
	_, err := w.Write(out.Bytes())
	return err
}

func encode(w io.Writer, o object) error {
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	root, err := nextNode(d)
	if err != nil {
		return err
	}
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	if err := e.Encode(root); err != nil {
		return err
	}
	return e.Close()
}

// nextNode converts the next JSON value, and keeps the order of its fields.
func nextNode(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	switch t := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	case string:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: t, Style: styleOf(t)}, nil
	case json.Delim:
		n := &yaml.Node{Kind: yaml.MappingNode}
		if t == '[' {
			n.Kind = yaml.SequenceNode
		}
		for d.More() {
			child, err := nextNode(d)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err = d.Token()
		return n, err
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}

// styleOf returns a style in which every YAML parser reads text as the same string.
func styleOf(text string) yaml.Style {
	switch {
	case strings.ContainsAny(text, "\t\r\u0085\u2028\u2029\u00a0\ufeff"), strings.HasPrefix(text, " "), strings.HasPrefix(text, "\n"):
		return yaml.DoubleQuotedStyle
	case strings.Contains(text, "\n"):
		return yaml.LiteralStyle
	case strings.Trim(text, "0123456789:._+-") == "", slices.Contains([]string{"y", "n", "yes", "no", "on", "off", "<<", "="}, strings.ToLower(text)):
		return yaml.DoubleQuotedStyle // a number, a boolean or a special key in YAML 1.1
	}
	return 0
}
