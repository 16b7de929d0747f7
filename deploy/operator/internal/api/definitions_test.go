package api

import (
	"encoding/json"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

var rewrite = flag.Bool("rewrite", false, "regenerate install/crds.yaml")

type object = map[string]any

// TestDefinitions checks that the custom resource definitions match the Go types.
func TestDefinitions(t *testing.T) {
	const file = "../../install/crds.yaml"
	c := readComments(t, "*.go", "../../../../internal/client/declare/resource/*.go")
	ready := `.status.conditions[?(@.type=="Ready")]`
	common := []object{column("Ready", ready+".status"), column("Reason", ready+".reason"), {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}}
	managed := append([]object{column("Cluster", ".status.cluster")}, common...)
	text := "# Generated from the Go types by `make operator-docs`. Do not edit.\n"
	for _, d := range []object{
		c.definition(KindCluster, ClusterSpec{}, ClusterStatus{}, append([]object{column("Nodes", ".status.readyNodes")}, common...)),
		c.definition(resource.KindTopic, resource.TopicSpec{}, ManagedStatus{}, managed),
		c.definition(resource.KindUser, resource.UserSpec{}, ManagedStatus{}, managed),
		c.definition(resource.KindConnector, resource.ConnectorSpec{}, ManagedStatus{}, managed),
	} {
		document, err := yaml.Marshal(d)
		if err != nil {
			t.Fatal(err)
		}
		text += "---\n" + string(document)
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if stored, err := os.ReadFile(file); err != nil || string(stored) != text {
		t.Errorf("%s is out of date (%v): run make operator-docs", file, err)
	}
}

func column(name, path string) object {
	return object{"name": name, "type": "string", "jsonPath": path}
}

// comments maps "Type.Field" to the comment above the field.
type comments map[string]string

func readComments(t *testing.T, patterns ...string) comments {
	c := comments{}
	for _, pattern := range patterns {
		names, _ := filepath.Glob(pattern)
		for _, name := range names {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			owner := ""
			for node := range ast.Preorder(file) {
				switch n := node.(type) {
				case *ast.TypeSpec:
					owner = n.Name.Name
				case *ast.Field:
					if len(n.Names) == 1 && strings.HasPrefix(n.Doc.Text(), n.Names[0].Name+" ") {
						c[owner+"."+n.Names[0].Name] = strings.Join(strings.Fields(n.Doc.Text()), " ")
					}
				}
			}
		}
	}
	return c
}

func (c comments) definition(kind string, spec, status any, columns []object) object {
	singular := strings.ToLower(kind)
	root := object{"type": "object", "properties": object{
		"apiVersion": object{"type": "string"}, "kind": object{"type": "string"}, "metadata": object{"type": "object"},
		"spec": c.schema(reflect.TypeOf(spec)), "status": c.schema(reflect.TypeOf(status)),
	}}
	if kind == KindCluster {
		root["required"] = []string{"spec"}
		root["x-kubernetes-validations"] = []object{{
			"rule":    "self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')",
			"message": "the name must have at most 40 lower-case letters, digits and hyphens, and start with a letter",
		}}
	}
	return object{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": object{"name": singular + "s." + resource.Group},
		"spec": object{
			"group": resource.Group, "scope": "Namespaced",
			"names": object{"kind": kind, "listKind": kind + "List", "singular": singular, "plural": singular + "s", "categories": []string{"moldau"}},
			"versions": []object{{
				"name": resource.Version, "served": true, "storage": true, "subresources": object{"status": object{}},
				"additionalPrinterColumns": columns, "schema": object{"openAPIV3Schema": root},
			}},
		},
	}
}

// schema returns the OpenAPI schema of a type. The operator validates the parts that the schema leaves open.
func (c comments) schema(t reflect.Type) object {
	switch {
	case t == reflect.TypeFor[quantity.Quantity]():
		return object{"x-kubernetes-int-or-string": true, "pattern": `^[0-9]+(\.[0-9]+)?([KMGTP]i|[kMGTP])?$`}
	case t == reflect.TypeFor[metav1.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[resource.Config](), t == reflect.TypeFor[json.RawMessage](), strings.HasPrefix(t.PkgPath(), "k8s.io/api/"):
		return object{"type": "object", "x-kubernetes-preserve-unknown-fields": true}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return c.schema(t.Elem())
	case reflect.Slice:
		return object{"type": "array", "items": c.schema(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": c.schema(t.Elem())}
	case reflect.Struct:
		return c.structSchema(t)
	case reflect.Int32, reflect.Int64:
		return object{"type": "integer", "format": t.Kind().String()}
	}
	return object{"type": map[reflect.Kind]string{reflect.String: "string", reflect.Bool: "boolean", reflect.Float64: "number"}[t.Kind()]}
}

func (c comments) structSchema(t reflect.Type) object {
	properties, required := object{}, []string(nil)
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		s := c.schema(f.Type)
		if doc := c[t.Name()+"."+f.Name]; doc != "" {
			s["description"] = name + strings.TrimPrefix(doc, f.Name)
		}
		for rule := range strings.FieldsSeq(f.Tag.Get("schema")) {
			constrain(s, rule)
		}
		if properties[name] = s; options == "" {
			required = append(required, name)
		}
	}
	s := object{"type": "object", "properties": properties}
	if required != nil {
		s["required"] = required
	}
	return s
}

// constrain adds a rule of the form KEYWORD=VALUE. The enum of a list applies to its elements.
func constrain(s object, rule string) {
	keyword, value, _ := strings.Cut(rule, "=")
	if number, err := strconv.Atoi(value); err == nil {
		s[keyword] = number
	} else if keyword != "enum" {
		s[keyword] = value
	} else if items, ok := s["items"].(object); ok {
		constrain(items, rule)
	} else {
		s[keyword] = strings.Split(value, "|")
	}
}
