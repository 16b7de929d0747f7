package manifest

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

const strimziGroup = "kafka.strimzi.io"

// parser parses one file.
type parser struct {
	file, dir          string
	resources          []resource.Resource
	warnings, problems resource.Problems

	budget int            // the remaining work, which limits the expansion of aliases
	lines  map[string]int // of the current document
}

// document is the part that all kinds share.
type document struct {
	APIVersion string     `json:"apiVersion"`
	Kind       string     `json:"kind"`
	Metadata   metadata   `json:"metadata"`
	Spec       *yaml.Node `json:"spec"`
	Status     *yaml.Node `json:"status"`
}

// metadata accepts all fields of Kubernetes, so that the output of kubectl can be applied.
type metadata struct {
	Name        string            `json:"name"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`

	Namespace                  *yaml.Node `json:"namespace"`
	GenerateName               *yaml.Node `json:"generateName"`
	UID                        *yaml.Node `json:"uid"`
	ResourceVersion            *yaml.Node `json:"resourceVersion"`
	Generation                 *yaml.Node `json:"generation"`
	SelfLink                   *yaml.Node `json:"selfLink"`
	CreationTimestamp          *yaml.Node `json:"creationTimestamp"`
	DeletionTimestamp          *yaml.Node `json:"deletionTimestamp"`
	DeletionGracePeriodSeconds *yaml.Node `json:"deletionGracePeriodSeconds"`
	OwnerReferences            *yaml.Node `json:"ownerReferences"`
	Finalizers                 *yaml.Node `json:"finalizers"`
	ManagedFields              *yaml.Node `json:"managedFields"`
}

func (p *parser) failf(line int, format string, args ...any) {
	if p.budget >= 0 {
		p.problems = append(p.problems, resource.Problem{File: p.file, Line: line, Message: fmt.Sprintf(format, args...)})
	}
}

func (p *parser) parse(text string) {
	const budgetMin, budgetPerByte = 200_000, 4
	p.budget = budgetMin + budgetPerByte*len(text)
	if !p.checkCharacters(text) {
		return
	}
	for d := yaml.NewDecoder(strings.NewReader(text)); p.budget >= 0; {
		var root yaml.Node
		if err := d.Decode(&root); err != nil {
			if !errors.Is(err, io.EOF) {
				p.syntaxError(text, err)
			}
			return
		}
		for _, n := range root.Content {
			p.document(n, true)
		}
	}
}

// checkCharacters reports the characters for which the YAML library gives no line.
func (p *parser) checkCharacters(text string) bool {
	number := 0
	for line := range strings.Lines(text) {
		number++
		switch {
		case !utf8.ValidString(line):
			p.failf(number, "this line is not UTF-8: save the file as UTF-8")
		case strings.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && r != '\t' && r != '\r' && r != '\n' }):
			p.failf(number, "this line contains a control character")
		case strings.HasPrefix(strings.TrimLeft(line, " "), "\u00a0"):
			p.failf(number, "this line is indented with a non-breaking space: use regular spaces")
		case strings.HasPrefix(line, "\ufeff"):
			p.failf(number, "this line starts with a byte order mark, probably because files were concatenated")
		default:
			continue
		}
		return false
	}
	return true
}

func (p *parser) syntaxError(text string, err error) {
	lines, number, message := strings.Split(text, "\n"), 1, strings.TrimPrefix(err.Error(), "yaml: ")
	if rest, ok := strings.CutPrefix(message, "line "); ok {
		rest, message, _ = strings.Cut(rest, ": ")
		number, _ = strconv.Atoi(rest)
	}
	start := min(max(number-1, 0), len(lines))
	tab := slices.IndexFunc(lines[start:min(start+2, len(lines))], func(line string) bool { return strings.HasPrefix(strings.TrimLeft(line, " "), "\t") })
	anchor, unknown := strings.CutPrefix(strings.TrimSuffix(message, "' referenced"), "unknown anchor '")
	noBreak := slices.IndexFunc(lines[:min(start+2, len(lines))], func(line string) bool {
		line, _, _ = strings.Cut(line, "#")
		return strings.Contains(line, ":\u00a0") || strings.HasPrefix(strings.TrimLeft(line, " "), "-\u00a0")
	})
	switch {
	case noBreak >= 0 && !unknown:
		number, message = noBreak+1, "this line contains a non-breaking space (U+00A0): replace it with a regular space"
	case unknown: // the name is not quoted, because it may be a password
		number = 1 + slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "*"+anchor) })
		message = "unknown alias: put quotes around a value that starts with *"
	case tab >= 0:
		number, message = number+tab, "this line is indented with a tab: use spaces"
	case strings.Contains(message, "did not find expected alphabetic"):
		message = `put quotes around a value that starts with * or &, as in "*"`
	case strings.Contains(message, "did not find expected"):
		message += " in the block that starts here: check its indentation and quotes"
	}
	p.failf(number, "invalid YAML: %s", message)
}

// document parses a resource, or a List of resources if top is true.
func (p *parser) document(n *yaml.Node, top bool) {
	if n = p.resolve(n); isNull(n) {
		return
	}
	before := len(p.problems)
	p.lines = map[string]int{"": n.Line}
	fields := map[string]*yaml.Node{}
	for _, e := range p.entries(n, "a resource", 0) {
		fields[e.key.Value] = p.resolve(e.value)
	}
	switch version, kind := fields["apiVersion"], fields["kind"]; {
	case len(p.problems) > before:
	case version == nil || kind == nil:
		p.failf(n.Line, "a resource needs apiVersion and kind")
	case top && strings.HasSuffix(kind.Value, "List") && fields["items"] != nil && fields["items"].Kind == yaml.SequenceNode:
		for _, item := range fields["items"].Content {
			p.document(item, false)
		}
	case p.supported(version, kind):
		p.resource(n)
	}
}

// supported reports whether apply manages a kind. It distinguishes other things from spelling mistakes.
func (p *parser) supported(version, kind *yaml.Node) bool {
	group, number, _ := strings.Cut(version.Value, "/")
	known := slices.Contains(resource.Kinds(), kind.Value)
	strimziKind := kind.Value == resource.KindTopic || kind.Value == resource.KindUser || kind.Value == resource.KindConnector
	operated := []string{"Kafka", "KafkaCluster", "KafkaNodePool", "KafkaConnect", "KafkaBridge", "KafkaMirrorMaker", "KafkaMirrorMaker2", "KafkaRebalance"}
	switch {
	case known && version.Value == resource.APIVersion:
		return true
	case strimziKind && group == strimziGroup && slices.Contains([]string{"v1", "v1beta2", "v1beta1", "v1alpha1"}, number):
		return true
	case known:
		p.failf(version.Line, "invalid apiVersion %q for %s: must be %s", version.Value, kind.Value, resource.APIVersion)
	case !slices.Contains(operated, kind.Value) && (group == resource.Group || group == strimziGroup || kind.Value == ""):
		p.failf(kind.Line, "unknown kind %q%s", kind.Value, suggest(kind.Value, resource.Kinds()))
	default:
		p.warnings = append(p.warnings, resource.Problem{File: p.file, Line: kind.Line, Message: fmt.Sprintf("skipped a %s, which apply does not manage", kind.Value)})
	}
	return false
}

func (p *parser) resource(n *yaml.Node) {
	before := len(p.problems)
	var d document
	p.decode(n, reflect.ValueOf(&d).Elem(), "")
	r := resource.Resource{
		Name: d.Metadata.Name, Labels: d.Metadata.Labels, Annotations: d.Metadata.Annotations,
		Spec: resource.NewSpec(d.Kind), Source: resource.Source{File: p.file, Lines: p.lines},
	}
	if r.Spec == nil {
		return // decode has reported the reason
	}
	if d.Spec != nil {
		p.decode(d.Spec, reflect.ValueOf(r.Spec).Elem(), "spec")
	}
	if spec, ok := r.Spec.(*resource.SchemaSpec); ok {
		p.readSchemas(spec)
	}
	if len(p.problems) == before && p.budget >= 0 {
		p.resources = append(p.resources, r)
	}
	for i := before; i < len(p.problems); i++ {
		p.problems[i].Resource = strings.TrimSpace(d.Kind + " " + r.Name)
	}
}

// readSchemas replaces the file names in a spec with the contents of the files.
func (p *parser) readSchemas(spec *resource.SchemaSpec) {
	for i := range spec.Versions {
		v, line := &spec.Versions[i], p.lines[fmt.Sprintf("spec.versions[%d].file", i)]
		if v.File == "" {
			continue
		}
		text, err := ReadText(p.path(v.File))
		switch {
		case v.Schema != "":
			p.failf(line, "a version must have either schema or file")
		case err != nil:
			p.failf(line, "cannot read the schema: %v", err)
		case v.Type == "":
			v.Type = map[string]string{".json": "JSON", ".proto": "PROTOBUF"}[strings.ToLower(filepath.Ext(v.File))]
		}
		v.Schema, v.File = text, ""
	}
}

// path resolves a path that the file contains.
func (p *parser) path(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(p.dir, name)
}
