package sql_test

import (
	"database/sql"
	"fmt"
	"testing"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestVerifyOnReplica verifies a receipt on a replica that lags, to which a proxy may send the query.
func TestVerifyOnReplica(t *testing.T) {
	peer.Heavy(t)
	port := sdktest.MySQLWithBinlog(t).Port
	db, err := sql.Open("mysql", fmt.Sprintf("test:secret@tcp(127.0.0.1:%d)/test", port))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	d := &database{DB: db}
	config, _ := sdk.NewConfig(sqlconnect.Sink().Config, map[string]string{
		"connection.url": fmt.Sprintf("jdbc:mysql://127.0.0.1:%d/test", port), "connection.user": "test", "connection.password": "secret",
	})
	sink, err := sqlconnect.Sink().OpenSink(t.Context(), &sdk.Task{Config: config})
	if err != nil {
		t.Fatal(err)
	}
	defer sink.Close()
	for readOnly, lost := range []bool{true, false} {
		d.do(t, fmt.Sprint("SET GLOBAL read_only = ", readOnly))
		receipts := []sdk.Receipt{{Text: "MariaDB 0-1-999"}, {Text: "MySQL aaaaaaaa-0000-0000-0000-000000000000:1"}}
		err = sink.(sdk.Verifier).Verify(t.Context(), receipts)
		loss := receipts[0].Loss + receipts[1].Loss
		if err != nil || (loss != "") != lost {
			t.Errorf("read_only=%d: the loss is %q, and the error is %v", readOnly, loss, err)
		}
	}
}
