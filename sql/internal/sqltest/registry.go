package sqltest

import (
	"encoding/json"
	"net/http"
	"strconv"
	"sync"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/format"
)

// Registry returns the part of the schema registry's API that queries use, over a registry in memory.
func Registry(memory *format.MemoryRegistry) http.Handler {
	type reference struct {
		Name    string `json:"name"`
		Subject string `json:"subject"`
		Version int    `json:"version"`
	}
	type body struct {
		ID         int         `json:"id"`
		Version    int         `json:"version"`
		Type       string      `json:"schemaType"`
		Schema     string      `json:"schema"`
		References []reference `json:"references,omitempty"`
	}
	var referenced sync.Map // the text of each referenced subject that a response has named
	respond := func(w http.ResponseWriter, s format.Schema, err error) {
		if err != nil {
			service.Refuse(w, http.StatusNotFound, 40401, err.Error())
			return
		}
		b := body{ID: s.ID, Version: 1, Type: s.Type, Schema: s.Text}
		for _, ref := range s.References {
			b.References = append(b.References, reference{ref.Name, ref.Subject, 1})
			referenced.Store(ref.Subject, format.Schema{Type: s.Type, Text: ref.Text})
		}
		_ = json.NewEncoder(w).Encode(b) // fails only if the client has disconnected
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /schemas/ids/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, _ := strconv.Atoi(r.PathValue("id"))
		s, err := memory.ByID(id)
		respond(w, s, err)
	})
	mux.HandleFunc("GET /subjects/{subject}/versions/{version}", func(w http.ResponseWriter, r *http.Request) {
		s, err := memory.Latest(r.PathValue("subject"))
		if known, ok := referenced.Load(r.PathValue("subject")); ok {
			s, err = known.(format.Schema), nil
		}
		respond(w, s, err)
	})
	mux.HandleFunc("GET /subjects/{subject}/versions", func(w http.ResponseWriter, r *http.Request) {
		if s, err := memory.Latest(r.PathValue("subject")); err != nil {
			respond(w, s, err)
		} else {
			_ = json.NewEncoder(w).Encode([]int{1}) // fails only if the client has disconnected
		}
	})
	mux.HandleFunc("POST /subjects/{subject}/versions", func(w http.ResponseWriter, r *http.Request) {
		b := body{Type: "AVRO"}
		err := json.NewDecoder(r.Body).Decode(&b)
		s := format.Schema{Type: b.Type, Text: b.Schema}
		for _, ref := range b.References {
			if known, ok := referenced.Load(ref.Subject); ok {
				s.References = append(s.References, format.Reference{Name: ref.Name, Subject: ref.Subject, Version: 1, Text: known.(format.Schema).Text})
			}
		}
		if err == nil {
			s.ID, err = memory.Register(r.PathValue("subject"), s)
		}
		respond(w, s, err)
	})
	return mux
}
