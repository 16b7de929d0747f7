package fakesalesforce

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

const (
	collectionMax = 200
	retrieveMax   = 2000
	stringMax     = 255
)

func (s *Server) retrieve(w http.ResponseWriter, r *http.Request) {
	var request struct{ IDs, Fields []string }
	if json.NewDecoder(r.Body).Decode(&request) != nil || len(request.IDs) > retrieveMax || len(request.Fields) == 0 ||
		slices.ContainsFunc(request.Fields, func(name string) bool { return find(s.fields, name) == nil }) {
		fail(w, http.StatusBadRequest, "INVALID_FIELD", "invalid ids or fields")
		return
	}
	found := make([]any, len(request.IDs))
	for i, id := range request.IDs {
		if c := s.contact(id); c != nil && c.Row["IsDeleted"] == "false" {
			found[i] = s.object(c.Row, request.Fields)
		}
	}
	fakes.Respond(w, http.StatusOK, found)
}

// write is one record of a request. code is its error code, or empty.
type write struct {
	object, id, code string
	values           fakes.Row
	fields           []string // the fields that caused the error
}

// parse returns an error for the faults that fail the entire request.
func (s *Server) parse(record fakes.Object) (out write, err error) {
	attributes, _ := record["attributes"].(map[string]any)
	out.object, _ = attributes["type"].(string)
	out.values = fakes.Row{}
	for _, name := range slices.Sorted(maps.Keys(record)) {
		f, value := find(s.fieldsOf(out.object), name), record[name]
		switch {
		case name == "attributes":
			continue
		case f == nil:
			return out, fmt.Errorf("no such column %s on sobject of type %s", name, out.object)
		case f.name == "Id":
			out.id, _ = value.(string)
			continue
		case value == nil && f.kind != "boolean":
			out.values[f.name] = ""
			continue
		case f.readOnly:
			out.code = "INVALID_FIELD_FOR_INSERT_UPDATE"
		}
		text, valid := fmt.Sprint(value), false
		switch value.(type) {
		case bool:
			valid = f.kind == "boolean"
		case json.Number:
			valid = f.kind == "double" || f.kind == "int" && !strings.Contains(text, ".")
		case string:
			layout := map[string]string{"date": time.DateOnly, "datetime": dateTime, "time": "15:04:05.000Z"}[f.kind]
			_, err := time.Parse(layout, text)
			valid = layout != "" && err == nil || slices.Contains([]string{"string", "textarea", "reference", "base64"}, f.kind)
		}
		if !valid {
			return out, fmt.Errorf("cannot deserialize instance of %s from %v", f.kind, value)
		}
		if out.values[f.name] = text; f.kind == "string" && utf8.RuneCountInString(text) > stringMax {
			out.code = "STRING_TOO_LONG"
		}
	}
	return out, nil
}

// locate finds the record that a write changes, and returns the write's error code.
func (s *Server) locate(r *http.Request, w *write, all []write) string {
	external := r.PathValue("external")
	same := func(row fakes.Row) bool { return strings.EqualFold(row[external], w.values[external]) }
	switch update := r.Method == http.MethodPatch && external == ""; {
	case update && (s.contact(w.id) == nil || s.contact(w.id).Row["IsDeleted"] == "true"):
		return "ENTITY_IS_DELETED"
	case !update && w.id != "":
		return "INVALID_FIELD_FOR_INSERT_UPDATE"
	case external != "" && (external != "Ext__c" || w.values[external] == ""):
		return "MISSING_ARGUMENT"
	case external != "":
		if len(slices.DeleteFunc(slices.Clone(all), func(other write) bool { return !same(other.values) })) > 1 {
			return "DUPLICATE_VALUE"
		}
		for _, c := range s.contacts {
			if c.Row["IsDeleted"] == "false" && same(c.Row) {
				w.id = c.Row["Id"]
			}
		}
	}
	if name, given := w.values["LastName"]; w.object == "Contact" && name == "" && (given || w.id == "") {
		return "REQUIRED_FIELD_MISSING"
	}
	for _, f := range s.fields {
		if _, given := w.values[f.name]; given && f.createOnly && w.id != "" {
			w.code, w.fields = "INVALID_FIELD_FOR_INSERT_UPDATE", append(w.fields, f.name)
		}
	}
	if w.object == "Contact" && find(s.fields, "Owner__c") != nil && !strings.EqualFold(r.Header.Get("Sforce-Auto-Assign"), "false") {
		w.values["Owner__c"] = "assigned"
	}
	return w.code
}

func (s *Server) save(w http.ResponseWriter, r *http.Request) {
	var request struct {
		AllOrNone bool
		Records   []fakes.Object
	}
	decoder := json.NewDecoder(r.Body)
	decoder.UseNumber()
	err := decoder.Decode(&request)
	writes := make([]write, len(request.Records))
	for i := 0; err == nil && i < len(writes); i++ {
		writes[i], err = s.parse(request.Records[i])
	}
	if err != nil || len(writes) == 0 || len(writes) > collectionMax {
		fail(w, http.StatusBadRequest, "JSON_PARSER_ERROR", fmt.Sprintf("%d records: %v", len(writes), err))
		return
	}
	for i := range writes {
		writes[i].code = s.locate(r, &writes[i], writes)
	}
	if len(s.faults) > 0 {
		writes[len(writes)/2].code, s.faults = s.faults[0], s.faults[1:]
	}
	rollBack := request.AllOrNone && slices.ContainsFunc(writes, func(w write) bool { return w.code != "" })
	results := make([]fakes.Object, len(writes))
	for i, write := range writes {
		switch {
		case write.code != "":
		case write.object == "Order__e": // published immediately, so never rolled back
			s.publishOrder(write.values)
		case rollBack:
			write.code = "ALL_OR_NONE_OPERATION_ROLLED_BACK"
		case write.id == "":
			write.id = s.create(write.values)
		default:
			s.change("UPDATE", write.values, write.id)
		}
		results[i] = result(write.id, write.code, write.fields...)
		if write.object == "Order__e" && write.code == "" {
			results[i]["errors"] = []fakes.Object{{"statusCode": "OPERATION_ENQUEUED"}}
		}
	}
	fakes.Respond(w, http.StatusOK, results)
}

func result(id, code string, fields ...string) fakes.Object {
	if code == "" {
		return fakes.Object{"id": id, "success": true, "errors": []any{}}
	}
	return fakes.Object{"success": false, "errors": []fakes.Object{{"statusCode": code, "message": "rejected", "fields": append([]string{}, fields...)}}}
}

func (s *Server) remove(w http.ResponseWriter, r *http.Request) {
	ids := strings.Split(r.FormValue("ids"), ",")
	if len(ids) > collectionMax {
		fail(w, http.StatusBadRequest, "EXCEEDED_ID_LIMIT", "record limit reached")
		return
	}
	results := make([]fakes.Object, len(ids))
	for i, id := range ids {
		switch c := s.contact(id); {
		case c == nil:
			results[i] = result(id, "MALFORMED_ID")
		case c.Row["IsDeleted"] == "true":
			results[i] = result(id, "ENTITY_IS_DELETED")
		default:
			s.change("DELETE", nil, id)
			results[i] = result(id, "")
		}
	}
	fakes.Respond(w, http.StatusOK, results)
}
