package fakesalesforce

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

const dateTime = "2006-01-02T15:04:05.000Z"

type field struct {
	name, kind string
	// compound is the field that contains this field. part is the name of this field in an event.
	compound, part       string
	readOnly, createOnly bool
}

func contactFields() []field {
	return []field{
		{name: "Id", kind: "id", readOnly: true}, {name: "IsDeleted", kind: "boolean", readOnly: true},
		{name: "FirstName", kind: "string", compound: "Name", part: "FirstName"}, {name: "LastName", kind: "string", compound: "Name", part: "LastName"},
		{name: "MailingStreet", kind: "textarea", compound: "MailingAddress", part: "Street"}, {name: "MailingCity", kind: "string", compound: "MailingAddress", part: "City"},
		{name: "MailingAddress", kind: "address", readOnly: true}, {name: "Photo", kind: "base64"},
		{name: "Description", kind: "textarea"}, {name: "Birthdate", kind: "date"}, {name: "DoNotCall", kind: "boolean"}, {name: "AccountId", kind: "reference"},
		{name: "Ext__c", kind: "string"}, {name: "Score__c", kind: "double"}, {name: "Count__c", kind: "int"}, {name: "Opens__c", kind: "time"}, {name: "Seen__c", kind: "datetime"},
		{name: "CreatedDate", kind: "datetime", readOnly: true}, {name: "LastModifiedDate", kind: "datetime", readOnly: true}, {name: "SystemModstamp", kind: "datetime", readOnly: true},
	}
}

func orderFields() []field {
	return []field{
		{name: "ReplayId", kind: "string", readOnly: true}, {name: "EventUuid", kind: "string", readOnly: true},
		{name: "CreatedDate", kind: "datetime", readOnly: true}, {name: "CreatedById", kind: "reference", readOnly: true},
		{name: "Number__c", kind: "string"}, {name: "Amount__c", kind: "double"},
	}
}

func find(fields []field, name string) *field {
	if i := slices.IndexFunc(fields, func(f field) bool { return strings.EqualFold(f.name, name) }); i >= 0 {
		return &fields[i]
	}
	return nil
}

// typed returns the JSON value for the text of a field.
func (f *field) typed(text string) any {
	switch {
	case text == "":
		return nil
	case f.kind == "boolean":
		return text == "true"
	case f.kind == "double" || f.kind == "int":
		n, _ := strconv.ParseFloat(text, 64) // validated when it was stored
		return n
	case f.kind == "datetime":
		return strings.TrimSuffix(text, "Z") + "+0000"
	}
	return text
}

// contact is a record. Queries find it from the time visible.
type contact struct {
	fakes.Row
	visible time.Time
}

// AddField adds a text field to Contact.
func (s *Server) AddField(name string) {
	s.update(func() { s.fields = append(s.fields, field{name: name, kind: "string"}) })
}

// AddCreateOnlyField adds a text field that only an insert may set, like the parent of a child record.
func (s *Server) AddCreateOnlyField(name string) {
	s.update(func() { s.fields = append(s.fields, field{name: name, kind: "string", createOnly: true}) })
}

// Contacts returns the contacts that are not deleted, in the order of their creation.
func (s *Server) Contacts() (rows []fakes.Row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.contacts {
		if c.Row["IsDeleted"] == "false" {
			rows = append(rows, maps.Clone(c.Row))
		}
	}
	return rows
}

// Backup returns a function that restores the present contacts, as the refresh of a sandbox does. It
// publishes no events.
func (s *Server) Backup() (restore func()) {
	var saved []fakes.Row
	s.update(func() {
		for _, c := range s.contacts {
			saved = append(saved, maps.Clone(c.Row))
		}
	})
	return func() {
		s.update(func() {
			s.contacts = s.contacts[:len(saved)]
			for i, row := range saved {
				s.contacts[i].Row = row
			}
		})
	}
}

// Create creates a contact and returns its ID. Its transaction commits after the delay.
func (s *Server) Create(values fakes.Row, delay time.Duration) (id string) {
	s.update(func() {
		id = s.create(values)
		s.contacts[len(s.contacts)-1].visible = s.now.Add(delay)
	})
	return id
}

// Change changes contacts and publishes one event of the given type, such as UPDATE, DELETE or
// GAP_UPDATE. An empty value clears a field.
func (s *Server) Change(changeType string, values fakes.Row, ids ...string) {
	s.update(func() { s.change(changeType, values, ids...) })
}

// change is an entry in the history of the contacts.
type change struct {
	id     string
	before fakes.Row
}

// Changed returns the present state of the contact of each change, in the order of the changes.
func (s *Server) Changed() (rows []fakes.Row) {
	s.update(func() {
		for _, c := range s.changes {
			rows = append(rows, maps.Clone(s.contact(c.id).Row))
		}
	})
	return rows
}

func (s *Server) contact(id string) *contact {
	if n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(id, "003"), "AAA")); err == nil && n >= 0 && n < len(s.contacts) {
		return s.contacts[n]
	}
	return nil
}

func (s *Server) create(values fakes.Row) string {
	id := fmt.Sprintf("003%012dAAA", len(s.contacts))
	s.contacts = append(s.contacts, &contact{Row: fakes.Row{"Id": id, "IsDeleted": "false", "DoNotCall": "false", "CreatedDate": s.now.Format(dateTime)}})
	s.change("CREATE", values, id)
	return id
}

func (s *Server) change(changeType string, values fakes.Row, ids ...string) {
	for _, id := range ids {
		row := s.contact(id).Row
		s.changes = append(s.changes, change{id, maps.Clone(row)})
		maps.Copy(row, values)
		maps.DeleteFunc(row, func(_, text string) bool { return text == "" })
		row["IsDeleted"] = strconv.FormatBool(strings.TrimPrefix(changeType, "GAP_") == "DELETE")
		row["LastModifiedDate"], row["SystemModstamp"] = s.now.Format(dateTime), s.now.Format(dateTime)
	}
	s.publishChange(changeType, values, ids)
}

func (s *Server) fieldsOf(object string) []field {
	switch object {
	case "Contact":
		return s.fields
	case "Order__e":
		return orderFields()
	}
	return nil
}

func (s *Server) describe(w http.ResponseWriter, r *http.Request) {
	var fields []fakes.Object
	for _, f := range s.fieldsOf(r.PathValue("object")) {
		fields = append(fields, fakes.Object{
			"name": f.name, "type": f.kind, "compoundFieldName": (&field{}).typed(f.compound), "createable": !f.readOnly, "updateable": !f.readOnly && !f.createOnly && r.PathValue("object") == "Contact",
			"nillable": f.kind != "boolean" && f.name != "LastName", "defaultedOnCreate": f.kind == "boolean" || f.readOnly, "externalId": f.name == "Ext__c", "idLookup": f.name == "Ext__c" || f.name == "Id",
		})
	}
	if fields == nil {
		notFound(w)
		return
	}
	fakes.Respond(w, http.StatusOK, fakes.Object{"name": r.PathValue("object"), "fields": fields})
}

// object returns the JSON form of the named fields of a contact.
func (s *Server) object(row fakes.Row, names []string) fakes.Object {
	o := fakes.Object{"attributes": fakes.Object{"type": "Contact"}}
	for _, name := range names {
		if f := find(s.fields, name); f != nil {
			o[f.name] = f.typed(row[f.name])
		}
	}
	return o
}
