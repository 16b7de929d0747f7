package declare

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

// The settings of a subject that have fields of their own.
const (
	compatibilitySetting = "compatibility"
	modeSetting          = "mode"
)

func isReadOnly(mode string) bool { return strings.HasPrefix(mode, "READONLY") }

func sameRegistrySetting(_, want, have string) bool {
	var a, b any
	return want == have || json.Unmarshal([]byte(want), &a) == nil && json.Unmarshal([]byte(have), &b) == nil && reflect.DeepEqual(a, b)
}

func (p *planner) planSchemas() {
	for _, name := range p.declared(Schema) {
		o, have := p.want.objects[Schema][name], p.have.subjects[name]
		by := comparison{equal: sameRegistrySetting}
		if spec := o.from.Spec.(*resource.SchemaSpec); spec.Compatibility == "" && len(spec.Config) > 0 {
			// A registry stores a level along with any other setting, so the subject needs a copy of the global level.
			by.kept = func(property string) bool { return property == compatibilitySetting }
			if level := p.globalCompatibility(); level != "" {
				o.settings[compatibilitySetting] = setting{value: level}
			}
		}
		edits, fields := p.diff(o, have.settings, by)
		op := &updateSubject{subject: name, edits: edits, settings: o.settings, mode: have.settings[modeSetting].value}
		if fields = append(fields, p.planVersions(o.from, have, op)...); len(fields) > 0 {
			p.add(&Change{Action: actionFor(have.latest > 0), ID: ID{Schema, name}, Fields: fields, from: o.from, stage: stageSchema, op: op})
		}
	}
	for _, name := range orphans(p, Schema, p.have.subjects) {
		const loss = "all versions of the subject are soft-deleted"
		p.add(&Change{Action: Delete, ID: ID{Schema, name}, Loss: loss, stage: stageDeleteSchema, op: deleteSubject{name}})
	}
}

// globalCompatibility returns the registry's level after the plan, or "" if it is unknown.
func (p *planner) globalCompatibility() string {
	if o := p.want.objects[Config][resource.ConfigRegistry]; o != nil {
		return cmp.Or(o.settings[compatibilitySetting].value, p.have.globalCompatibility)
	}
	return p.have.globalCompatibility
}

// planVersions adds the versions that the registry does not have to op. It never deletes a version,
// because a file often lists only the newest one.
func (p *planner) planVersions(r *resource.Resource, have *subjectState, op *updateSubject) (fields []Field) {
	var last int32 // the number of the previous version in the file
	for i, v := range r.Spec.(*resource.SchemaSpec).Versions {
		path, found := fmt.Sprintf("spec.versions[%d]", i), have.found[i]
		switch {
		case found.Version == 0 && v.Version != nil && *v.Version <= have.latest:
			p.failf(r, path, "cannot register this schema as version %d: the subject already has version %d; remove id and version to add it as the newest", *v.Version, have.latest)
		case found.Version == 0:
			op.versions = append(op.versions, pendingVersion{v, path})
			text := fmt.Sprintf("%s schema %d of the resource", cmp.Or(v.Type, "AVRO"), i+1)
			if v.ID != nil {
				text += fmt.Sprintf(", as version %d with ID %d", *v.Version, *v.ID)
			}
			fields = append(fields, Field{Name: "version", New: &text})
		case len(op.versions) > 0:
			p.failf(r, op.versions[0].path, "cannot register this schema before version %d, which exists: a subject can only get newer versions", found.Version)
		case found.Version < last:
			p.failf(r, path, "the versions are out of order: this schema is version %d, and the previous schema is version %d", found.Version, last)
		case v.ID != nil && (*v.ID != found.ID || *v.Version != found.Version):
			p.warnf(r, path, "the registry has this schema as version %d with ID %d", found.Version, found.ID)
		}
		last = max(last, found.Version)
	}
	if len(fields) == 0 && last < have.latest {
		p.warnf(r, "spec.versions", "the registry has version %d, which is newer than the listed versions", have.latest)
	}
	return fields
}

func (p *planner) planConnectors() {
	for _, name := range p.declared(Connector) {
		o := p.want.objects[Connector][name]
		have, exists := p.have.connectors[name]
		spec := o.from.Spec.(*resource.ConnectorSpec)
		for _, property := range sortedKeys(o.settings) {
			if s := o.settings[property]; p.have.passwordProperties[o.settings[classProperty].value][property] {
				s.secret = true
				o.settings[property] = s
			}
		}
		edits, fields := p.diff(o, have.settings, comparison{equal: func(_, want, have string) bool { return want == have }})
		op := updateConnector{name: name, create: !exists}
		if len(edits) > 0 {
			op.config = mergeUnknown(o.settings, have.settings)
		}
		if state := spec.TargetState(); state != have.state {
			op.state = state
			f := Field{Name: "state", New: &state}
			if exists {
				f.Old = &have.state
			}
			fields = append(fields, f)
		}
		if len(fields) > 0 {
			p.add(&Change{Action: actionFor(exists), ID: ID{Connector, name}, Fields: fields, from: o.from, stage: stageConnector, op: op})
		} else if have.failed {
			p.warnf(o.from, "spec", "the connector or one of its tasks has failed")
		}
	}
	for _, name := range orphans(p, Connector, p.have.connectors) {
		p.add(&Change{Action: Delete, ID: ID{Connector, name}, stage: stageDeleteConnector, op: deleteConnector{name}})
	}
}

// mergeUnknown returns the desired values, with the current value for each optional secret that is missing.
func mergeUnknown(want, have map[string]setting) map[string]string {
	values := make(map[string]string, len(want))
	for name, s := range want {
		if values[name] = s.value; s.unknown {
			values[name] = have[name].value
		}
	}
	return values
}
