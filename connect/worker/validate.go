package worker

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/timeout"
)

// checkTime is the timeout for each validation step that contacts a server.
const checkTime = 20 * time.Second

// Validation is the result of validating a configuration, in the format of the Kafka Connect REST
// API.
type Validation struct {
	Name     string        `json:"name"`
	Errors   int           `json:"error_count"`
	Groups   []string      `json:"groups"`
	Configs  []Verdict     `json:"configs"`
	Problems []sdk.Problem `json:"-"`
	// NoEffect lists the properties that are accepted but have no effect.
	NoEffect []string `json:"-"`
	// Warnings lists the findings that do not prevent the connector from running.
	Warnings []sdk.Problem `json:"-"`
}

// Verdict is the validation result for one property.
type Verdict struct {
	Definition Definition `json:"definition"`
	Value      Value      `json:"value"`
}

// Definition describes a property.
type Definition struct {
	Name         string   `json:"name"`
	Type         string   `json:"type"`
	Required     bool     `json:"required"`
	DefaultValue *string  `json:"default_value"`
	Importance   string   `json:"importance"`
	Doc          string   `json:"documentation"`
	Group        *string  `json:"group"`
	Width        string   `json:"width"`
	DisplayName  string   `json:"display_name"`
	Dependents   []string `json:"dependents"`
	Order        int      `json:"order"`
}

// Value holds the configured value of a property and its validation errors.
type Value struct {
	Name        string   `json:"name"`
	Value       *string  `json:"value"`
	Recommended []string `json:"recommended_values"`
	Errors      []string `json:"errors"`
	Visible     bool     `json:"visible"`
}

// Definitions returns the definitions of a connector's properties, including the common properties.
func Definitions(c *sdk.Connector) (out []Definition) {
	common := commonKeys(c.Kind)
	for i, k := range append(common, slices.DeleteFunc(slices.Clone(c.Config), func(k sdk.Key) bool { return hasKey(common, k.Name) })...) {
		out = append(out, define(k, i+1))
	}
	return out
}

func define(k sdk.Key, order int) Definition {
	d := Definition{Name: k.Name, Type: string(k.Type), Required: k.Need, Importance: "MEDIUM", Doc: k.Doc, Width: "MEDIUM", DisplayName: k.Name, Dependents: []string{}, Order: order}
	if k.Type == "" {
		d.Type = string(sdk.Text)
	}
	if k.Need {
		d.Importance = "HIGH"
	} else if k.Default != "" {
		d.DefaultValue = &k.Default
	}
	if k.Group != "" {
		d.Group = &k.Group
	}
	return d
}

// Validate validates a configuration. It also contacts the servers that the configuration names.
func (w *Worker) Validate(ctx context.Context, given map[string]string) *Validation {
	v := &Validation{Name: given["connector.class"], Groups: []string{}, Configs: []Verdict{}}
	resolved, secrets, err := w.Secrets.Resolve(given)
	if err != nil {
		v.Problems = append(v.Problems, sdk.Problem{Key: keyOfError(err, given), Text: err.Error()})
		resolved = given
	}
	plan, wrong := w.plan(resolved)
	v.Problems = append(v.Problems, wrong...)
	var keys []sdk.Key
	if plan != nil {
		keys, v.NoEffect = plan.Keys, plan.NoEffect
		if plan.Connector.Kind == sdk.Source && plan.Common.Lower("exactly.once.support") == "required" && !w.ExactlyOnce {
			v.Problems = append(v.Problems, sdk.Problem{Key: "exactly.once.support", Text: "exactly-once support is not enabled on this worker: start it with exactly.once.source.support=enabled"})
		}
		if len(v.Problems) == 0 && plan.Connector.Check != nil {
			asked, cancel := timeout.Context(ctx, w.Clock, checkTime)
			v.Problems = plan.Connector.Check(asked, plan.Own)
			cancel()
		}
		if len(v.Problems) == 0 {
			asked, cancel := timeout.Context(ctx, w.Clock, checkTime)
			v.Problems = w.topicProblems(asked, plan)
			cancel()
		}
		if len(v.Problems) == 0 {
			v.Problems = w.loginProblems(ctx, plan)
		}
		if len(v.Problems) == 0 && plan.Connector.Warn != nil {
			asked, cancel := timeout.Context(ctx, w.Clock, checkTime)
			v.Warnings = plan.Connector.Warn(asked, plan.Own)
			cancel()
		}
	}
	hides := newRedactor(plan, resolved, secrets)
	for i := range v.Problems {
		v.Problems[i].Text = hides.hide(v.Problems[i].Text)
	}
	for i := range v.Warnings {
		v.Warnings[i].Text = hides.hide(v.Warnings[i].Text)
	}
	v.fill(keys, given)
	return v
}

// loginCheckTime is short, because a registry that does not respond is not a problem of the configuration.
const loginCheckTime = 2 * time.Second

// loginProblems returns the converters that lack the credentials for their registry.
func (w *Worker) loginProblems(ctx context.Context, plan *Plan) (wrong []sdk.Problem) {
	ctx, cancel := timeout.Context(ctx, w.Clock, loginCheckTime)
	defer cancel()
	for _, which := range []string{"key.converter", "value.converter"} {
		class, values := plan.converterConfig(which)
		kind, err := convert.Find(class)
		if err != nil {
			continue // the plan has reported it
		}
		for _, problem := range kind.LoginProblems(ctx, values, plan.registryClient(values, &w.Edges)) {
			if w.Registry != nil {
				problem.Text += ", or remove " + which + ".schema.registry.url to use this cluster's registry"
			}
			wrong = append(wrong, sdk.Problem{Key: which + "." + problem.Key, Text: problem.Text})
		}
	}
	return wrong
}

// LogWarnings logs the warnings about the configuration of a connector.
func (v *Validation) LogWarnings(log *slog.Logger, connector string) {
	if len(v.NoEffect) > 0 {
		log.Warn("some properties have no effect and are ignored", "connector", connector, "keys", v.NoEffect)
	}
	for _, p := range v.Warnings {
		log.Warn("the configuration needs attention", "connector", connector, "key", p.Key, "warning", p.Text)
	}
}

// keyOfError returns the property named at the start of an error from resolving references.
func keyOfError(err error, given map[string]string) string {
	text := err.Error()
	for _, name := range sdk.SortedKeys(given) {
		if len(text) > len(name) && text[:len(name)+1] == name+":" {
			return name
		}
	}
	return "connector.class"
}

// fill builds the results for the defined properties, followed by those for unknown properties that
// have problems.
func (v *Validation) fill(keys []sdk.Key, given map[string]string) {
	problems := map[string][]string{}
	for _, p := range v.Problems {
		problems[p.Key] = append(problems[p.Key], p.Text)
	}
	add := func(k sdk.Key) {
		one := Verdict{define(k, len(v.Configs)+1), Value{Name: k.Name, Recommended: append([]string{}, k.OneOf...), Errors: problems[k.Name], Visible: true}}
		if one.Value.Errors == nil {
			one.Value.Errors = []string{}
		}
		if value, ok := given[k.Name]; ok {
			one.Value.Value = &value
		} else {
			one.Value.Value = one.Definition.DefaultValue
		}
		if redactor := "[hidden]"; k.Type == sdk.Password && one.Value.Value != nil {
			one.Value.Value = &redactor
		}
		if k.Group != "" && !slices.Contains(v.Groups, k.Group) {
			v.Groups = append(v.Groups, k.Group)
		}
		v.Errors += len(one.Value.Errors)
		delete(problems, k.Name)
		v.Configs = append(v.Configs, one)
	}
	for _, k := range keys {
		add(k)
	}
	for _, name := range sdk.SortedKeys(problems) {
		add(sdk.Key{Name: name, Doc: "This property is unknown."})
	}
}

// Text returns all problems in the format of Kafka Connect's error message, or "" if there are
// none.
func (v *Validation) Text() string {
	if v.Errors == 0 {
		return ""
	}
	text := fmt.Sprintf("Connector configuration is invalid and contains the following %d error(s):", v.Errors)
	for _, p := range v.Problems {
		text += "\n" + p.Key + ": " + p.Text
	}
	return text + "\nYou can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`"
}
