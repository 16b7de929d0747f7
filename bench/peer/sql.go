package peer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// ExecuteSQL runs statements on a SQL server.
func (s *Server) ExecuteSQL(ctx context.Context, statements string) error {
	body, _ := json.Marshal(map[string]string{"ksql": statements}) // a map of strings has a JSON form
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.HTTP+"/ksql", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%.400s", text)
	}
	return err
}
