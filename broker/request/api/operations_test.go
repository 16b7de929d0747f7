package api

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension/table"
	"github.com/moldau/moldau/internal/protocol/operation"
)

func TestOperationsRequireTheDocumentedPermissions(t *testing.T) {
	documented := map[int]string{}
	for _, row := range table.Rows() {
		if row.Kind == table.Operation && row.Messages[0] == "TagOperation" {
			documented[int(row.Number)] = row.Permission
		}
	}
	for op, rule := range operationRules {
		permission, listed := documented[op]
		delete(documented, op)
		if listed != (rule.serve != nil) {
			t.Errorf("operation %d is in only one of the tables", op)
		}
		if listed && !strings.HasPrefix(permission, rule.permission.String()+" on CLUSTER") {
			t.Errorf("operation %d requires %s, but the manual states %s", op, rule.permission, permission)
		}
	}
	if len(documented) > 0 {
		t.Errorf("these operations have no handler: %v", documented)
	}
}

func TestUnknownOperationIsRejected(t *testing.T) {
	for _, op := range []operation.Op{0, 47, 255} {
		resp := new(Handler).operation(nil, operation.NewRequest(op, nil)).(*kmsg.DescribeClusterResponse)
		if code := kafka.ErrorCode(resp.ErrorCode); code != kafka.ErrUnsupportedVersion {
			t.Errorf("operation %d: got %s", op, code.Name())
		}
	}
}
