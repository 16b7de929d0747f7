// Package shell is the command-line client of the SQL service. It runs scripts, and has an interactive
// mode with history, completion and live tables.
//
// The server keeps no session, so the shell sends its properties and variables with each script.
package shell

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/parser"
)

const (
	// scriptBytesMax is the maximum size of a script.
	scriptBytesMax = 16 << 20
	// nestingMax is the maximum depth of RUN SCRIPT.
	nestingMax = 10
)

// Shell is a session with a server. It is not safe for concurrent use.
type Shell struct {
	// URL is the address of the server, and Client is a client for it that has no timeout.
	URL    string
	Client *http.Client
	// Unreachable describes the failure of a request that had no response.
	Unreachable func(error) error
	Out         io.Writer
	// JSON selects one JSON object per line instead of tables.
	JSON bool

	session entity.Session
	size    func() (columns, lines int) // nil unless the output is a terminal
	nesting int
}

// statementError is the failure of a statement, with its place.
type statementError struct {
	file string
	entity.Failure
}

func (e *statementError) Error() string {
	if e.file == "" {
		return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Message)
	}
	return fmt.Sprintf("%s:%d:%d: %s", e.file, e.Line, e.Column, e.Message)
}

// Run executes a script until a statement fails. name is the file name for errors, or empty.
func (s *Shell) Run(ctx context.Context, name string, file io.Reader) error {
	limited := &io.LimitedReader{R: file, N: scriptBytesMax + 1}
	script, err := parser.ReadScript(limited)
	if err == nil && limited.N == 0 {
		err = fmt.Errorf("it is larger than %d MiB", scriptBytesMax>>20)
	}
	if err != nil {
		return fmt.Errorf("cannot read the script %s: %w", name, err)
	}
	pieces := parser.Split(script)
	if script != strings.ToValidUTF8(script, "") { // JSON would replace the bytes silently
		for _, p := range pieces {
			if p.Text != strings.ToValidUTF8(p.Text, "") {
				return &statementError{name, entity.Failure{Message: "the statement is not UTF-8; save the file as UTF-8", Line: int(p.Pos.Line), Column: int(p.Pos.Column)}}
			}
		}
	}
	if !slices.ContainsFunc(pieces, func(p parser.Piece) bool { return s.included(p) != nil }) {
		return s.send(ctx, name, script)
	}
	for _, p := range pieces {
		if include := s.included(p); include != nil {
			err = s.RunFile(ctx, include.Path)
		} else { // the padding keeps the positions of errors
			err = s.send(ctx, name, strings.Repeat("\n", int(p.Pos.Line)-1)+strings.Repeat(" ", int(p.Pos.Column)-1)+p.Text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// included returns a piece as RUN SCRIPT, or nil if it is another statement.
func (s *Shell) included(p parser.Piece) *ast.RunScript {
	if !strings.EqualFold(p.Text[:min(3, len(p.Text))], "run") {
		return nil
	}
	stmt, _, _ := p.Parse(parser.Options{Variables: s.session.Variables}) // the server reports syntax errors
	include, _ := stmt.(*ast.RunScript)
	return include
}

// RunFile is like Run for the script in a file.
func (s *Shell) RunFile(ctx context.Context, path string) error {
	if s.nesting >= nestingMax {
		return fmt.Errorf("cannot run %s: scripts are nested more than %d levels deep", path, nestingMax)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	s.nesting++
	defer func() { s.nesting-- }()
	return s.Run(ctx, path, file)
}

// request returns the body of a successful response.
func (s *Shell) request(ctx context.Context, method, path string, body []byte) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.URL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := s.Client.Do(req)
	if err != nil {
		return nil, s.Unreachable(err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	var failure struct{ Message string }
	if json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&failure) != nil || resp.StatusCode == http.StatusNotFound {
		failure.Message = "it is not a Moldau SQL server"
	}
	return nil, fmt.Errorf("the server at %s responded with %s: %s", s.URL, resp.Status, failure.Message)
}

func (s *Shell) catalog(ctx context.Context) (c entity.Catalog, err error) {
	body, err := s.request(ctx, http.MethodGet, "/moldau/catalog", nil)
	if err != nil {
		return c, err
	}
	defer body.Close()
	return c, json.NewDecoder(body).Decode(&c)
}

// send executes a script on the server, and prints its results. If ctx ends a push query that is the last
// statement, the script has succeeded.
func (s *Shell) send(ctx context.Context, name, script string) error {
	request, _ := json.Marshal(entity.Script{Text: script, Session: s.session, Warnings: true}) // strings have a JSON form
	body, err := s.request(ctx, http.MethodPost, "/moldau/script", request)
	if err != nil {
		return err
	}
	defer body.Close()
	out := newPrinter(s.Out, s.JSON, s.size)
	defer out.close()
	for decoder, index, live := json.NewDecoder(body), 0, false; ; {
		var e entity.Event
		switch err := decoder.Decode(&e); {
		case err != nil && ctx.Err() == nil:
			return fmt.Errorf("the connection to %s was lost during statement %d: %w", s.URL, index+1, err)
		case err != nil && live && index == len(parser.Split(script))-1:
			return nil
		case err != nil:
			return fmt.Errorf("interrupted during statement %d; the later statements were not executed", index+1)
		case e.Done:
			return nil
		case e.Failure != nil:
			return &statementError{name, *e.Failure}
		case e.Begin != nil:
			index, live = e.Begin.Index, false
		case e.Session != nil:
			s.session = *e.Session
		case e.Table != nil:
			live = e.Table.Live
		}
		if err := out.event(e); err != nil {
			return err
		}
	}
}
