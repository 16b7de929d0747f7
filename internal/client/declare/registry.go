package declare

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
)

var errNoRegistry = errors.New("the address of the Schema Registry is unknown: pass --registry")

const importMode = "IMPORT"

// subjectState is the observed state of a subject.
type subjectState struct {
	settings map[string]setting
	latest   int32          // 0 if the subject has no versions
	found    []registration // for each declared version; the zero value if it is not registered
}

// registration holds the numbers of a registered schema.
type registration struct{ ID, Version int32 }

// bodyOf returns the contents of a version, without its numbers.
func bodyOf(v resource.SchemaVersion) registryclient.Schema {
	body := registryclient.Schema{
		Type: v.Type, Schema: v.Schema, Metadata: registryclient.Object(v.Metadata), RuleSet: registryclient.Object(v.RuleSet),
	}
	for _, r := range v.References {
		body.References = append(body.References, registryclient.Reference{Name: r.Name, Subject: r.Subject, Version: int(r.Version)})
	}
	return body
}

// versionOf converts a registered schema, including its numbers.
func versionOf(s registryclient.Schema) resource.SchemaVersion {
	v := resource.SchemaVersion{
		ID: new(int32(s.ID)), Version: new(int32(s.Version)),
		Type: s.Type, Schema: s.Schema, Metadata: string(s.Metadata), RuleSet: string(s.RuleSet),
	}
	for _, r := range s.References {
		v.References = append(v.References, resource.SchemaReference{Name: r.Name, Subject: r.Subject, Version: int32(r.Version)})
	}
	return v
}

func (o *observer) readSubjects(ctx context.Context) error {
	if o.Registry == nil {
		o.unsupported[Schema] = errNoRegistry
		return nil
	}
	existing, err := o.Registry.Subjects(ctx) // listing also proves that the address belongs to a registry
	if err != nil {
		return err
	}
	o.subjects = map[string]*subjectState{}
	names := sortedKeys(o.want.objects[Schema])
	for _, name := range slices.Concat(existing, names) {
		o.subjects[name] = &subjectState{}
	}
	// The caller may have permissions only for its subjects.
	global, _ := o.Registry.Settings(ctx, registryclient.Config, "", false)
	o.globalCompatibility = global.Text("compatibilityLevel")
	return each(len(names), func(i int) error {
		spec := o.want.objects[Schema][names[i]].from.Spec.(*resource.SchemaSpec)
		if err := readSubject(ctx, o.Registry, names[i], spec.Versions, o.subjects[names[i]]); err != nil {
			return fmt.Errorf("subject %s: %w", names[i], err)
		}
		return nil
	})
}

// readSubject lets the registry look up each version, because only the registry knows which texts are equivalent.
func readSubject(ctx context.Context, s *registryclient.Client, subject string, versions []resource.SchemaVersion, state *subjectState) (err error) {
	if state.settings, err = readSettings(ctx, s, subject); err != nil {
		return err
	}
	state.found = make([]registration, len(versions))
	numbers, err := s.Versions(ctx, subject, false)
	if len(numbers) == 0 {
		return jsonapi.UnlessAbsent(err)
	}
	state.latest = int32(slices.Max(numbers))
	for i, v := range versions {
		if v.Version != nil && slices.Contains(numbers, int(*v.Version)) { // a subject can have the same schema twice
			stored, err := s.Version(ctx, subject, int(*v.Version), false)
			if err != nil {
				return err
			}
			if stored.ID == int(*v.ID) && stored.Schema == v.Schema && slices.Equal(stored.References, bodyOf(v).References) {
				state.found[i] = registration{*v.ID, *v.Version}
				continue
			}
		}
		found, err := s.LookUp(ctx, subject, bodyOf(v), false)
		state.found[i] = registration{int32(found.ID), int32(found.Version)}
		if jsonapi.UnlessAbsent(err) != nil && jsonapi.StatusOf(err) != http.StatusUnprocessableEntity { // a reference may not exist yet
			return err
		}
	}
	return nil
}

// readSettings returns the configuration and the mode of a subject, or the global ones for the empty subject.
func readSettings(ctx context.Context, s *registryclient.Client, subject string) (map[string]setting, error) {
	all := registryclient.Settings{}
	for _, section := range []registryclient.Section{registryclient.Config, registryclient.Mode} {
		values, err := s.Settings(ctx, section, subject, false)
		if jsonapi.UnlessAbsent(err) != nil {
			return nil, err
		}
		maps.Copy(all, values)
	}
	settings := map[string]setting{}
	for name, raw := range all {
		value := all.Text(name)
		if name == "compatibilityLevel" {
			name = compatibilitySetting
		}
		if _, known := resource.RegistrySettingIsText(name); string(raw) != "null" && (known || name == compatibilitySetting || name == modeSetting) {
			settings[name] = setting{value: value}
		}
	}
	return settings, nil
}

// pendingVersion is a version that must be registered.
type pendingVersion struct {
	resource.SchemaVersion
	path string
}

// updateSubject changes the settings of a subject and registers versions. The empty subject stands for
// the global settings. The operation records its progress, so that it can run again after a failure.
type updateSubject struct {
	subject  string
	edits    []kadm.AlterConfig
	settings map[string]setting // all desired settings
	versions []pendingVersion
	mode     string // the current mode of the subject
}

func (op *updateSubject) run(ctx context.Context, t *Target) (err error) {
	s, final := t.Registry, op.settings[modeSetting].value
	if op.subject == "" {
		final = cmp.Or(final, op.mode)
	}
	defer func() { err = cmp.Or(err, op.setMode(context.WithoutCancel(ctx), s, final)) }()
	working := final // the mode in which the registry accepts changes
	if isReadOnly(final) && op.mode != final {
		working = "READWRITE"
	}
	if err := cmp.Or(op.setMode(ctx, s, working), op.configure(ctx, s)); err != nil {
		return err
	}
	for ; len(op.versions) > 0; op.versions = op.versions[1:] {
		v := op.versions[0]
		body, mode := bodyOf(v.SchemaVersion), working
		if v.ID != nil && !isReadOnly(working) {
			body.ID, body.Version, mode = int(*v.ID), int(*v.Version), importMode
		}
		if err := op.setMode(ctx, s, mode); err != nil {
			return err
		}
		if _, err := s.Register(ctx, op.subject, body, false); err != nil {
			return fmt.Errorf("%s: %w", v.path, err)
		}
	}
	return nil
}

func (op *updateSubject) setMode(ctx context.Context, s *registryclient.Client, mode string) (err error) {
	switch mode {
	case op.mode:
		return nil
	case "":
		err = s.Reset(ctx, registryclient.Mode, op.subject)
	default:
		err = s.Set(ctx, registryclient.Mode, op.subject, map[string]any{"mode": mode}, true)
	}
	if err == nil {
		op.mode = mode
	}
	return err
}

// configure writes the settings other than the mode. The API can remove only all settings together.
func (op *updateSubject) configure(ctx context.Context, s *registryclient.Client) error {
	edits := slices.DeleteFunc(slices.Clone(op.edits), func(e kadm.AlterConfig) bool { return e.Name == modeSetting })
	if slices.ContainsFunc(edits, func(e kadm.AlterConfig) bool { return e.Op == kadm.DeleteConfig }) {
		if err := jsonapi.UnlessAbsent(s.Reset(ctx, registryclient.Config, op.subject)); err != nil {
			return err
		}
	}
	body := map[string]any{}
	for name, setting := range op.settings {
		if text, _ := resource.RegistrySettingIsText(name); text || name == compatibilitySetting {
			body[name] = setting.value
		} else if name != modeSetting {
			body[name] = json.RawMessage(setting.value)
		}
	}
	if len(edits) > 0 && len(body) > 0 {
		if err := s.Set(ctx, registryclient.Config, op.subject, body, false); err != nil {
			return err
		}
	}
	op.edits = nil
	return nil
}

// verify returns the reasons why the registry would reject the versions. It can check the
// compatibility of only the first new version, and only at the current level.
func (op *updateSubject) verify(ctx context.Context, s *registryclient.Client, r *resource.Resource, levelsChange bool) (problems resource.Problems, err error) {
	for i, v := range op.versions {
		if v.ID != nil { // an import is not checked for compatibility, and its ID is checked when it is registered
			continue
		}
		result, err := s.Check(ctx, op.subject, registryclient.Latest, bodyOf(v.SchemaVersion))
		switch status := jsonapi.StatusOf(err); {
		case status == http.StatusUnprocessableEntity && len(v.References) == 0:
			problems = append(problems, r.Problemf(v.path, "%v", err))
		case status == 0 && err != nil:
			return nil, err
		case err == nil && !result.Compatible && i == 0 && len(op.edits) == 0 && !levelsChange && len(v.References) == 0:
			problems = append(problems, r.Problemf(v.path, "the registry rejects the schema: %s", cmp.Or(append(result.Messages, "it is incompatible")...)))
		}
	}
	return problems, nil
}

// deleteSubject soft-deletes a subject, so that existing records stay readable.
type deleteSubject struct{ subject string }

func (op deleteSubject) run(ctx context.Context, t *Target) error {
	_, err := t.Registry.DeleteSubject(ctx, op.subject, false)
	return jsonapi.UnlessAbsent(err)
}
