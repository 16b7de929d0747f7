package mutant

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
)

// This file defines the population: the code from which mutants are sampled. A change to these
// rules makes scores incomparable, so never exclude code because its mutants survive.

// Population lists the directories that are mutated, including their subdirectories.
var Population = []string{
	"broker/partition/cleaner", "broker/cluster/controller", "broker/partition/coord", "broker/partition/fetcher", "broker/coordinator/group",
	"broker/coordinator/share", "broker/cluster/quorum", "broker/partition/replica", "broker/storage/seglog", "broker/coordinator/txn",
}

var (
	// excludedPackages contains a test double, and the metrics of consumer lag.
	excludedPackages = []string{"broker/cluster/quorum/quorumtest", "broker/coordinator/group/behind"}
	// excludedFiles contains the files with metrics.
	excludedFiles = []string{"stats.go"}
	// excludedFunctions contains the methods that only describe a value.
	excludedFunctions = []string{"String", "Error", "Kind"}
	// excludedCallees contains the last elements of the import paths of texts, logging, assertions,
	// the simulator's hooks, and locks. Removing half of a pair of lock calls is not a decision, and
	// any run would catch it.
	excludedCallees = []string{"fmt", "slog", "event", "histogram", "invariant", "mark", "bound", "yield", "guard", "sync"}
	// metricFields contains the names of the fields that hold metrics.
	metricFields = []string{"stats", "counts", "counters", "totals"}
)

// excludedFile reports whether a file is one of the excludedFiles, or contains audits, which are assertions.
func excludedFile(name string) bool {
	return slices.Contains(excludedFiles, name) || name == "audit.go" || strings.HasPrefix(name, "audit_")
}

// excludedFunction reports whether a function only describes, logs or computes metrics.
func (f *finder) excludedFunction(d *ast.FuncDecl) bool {
	signature := f.info.Defs[d.Name].(*types.Func).Signature().String()
	return d.Recv != nil && slices.Contains(excludedFunctions, d.Name.Name) ||
		strings.Contains(signature, "log/slog.") || strings.HasSuffix(signature, ".Stats") || strings.HasSuffix(signature, ".Stats)")
}

// excludedStatement reports whether a statement only logs, asserts, locks or updates metrics.
func (f *finder) excludedStatement(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt:
		call, ok := s.X.(*ast.CallExpr)
		return ok && f.excludedCall(call)
	case *ast.IncDecStmt:
		return isMetric(s.X)
	case *ast.AssignStmt:
		return raisesItself(s) || !slices.ContainsFunc(s.Lhs, func(e ast.Expr) bool { return !isMetric(e) })
	case *ast.BlockStmt:
		return len(s.List) > 0 && !slices.ContainsFunc(s.List, func(s ast.Stmt) bool { return !f.excludedStatement(s) })
	case *ast.IfStmt:
		audits := types.ExprString(s.Cond) == "invariant.Enabled"
		return (audits || f.excludedStatement(s.Body)) && (s.Else == nil || f.excludedStatement(s.Else))
	}
	return false
}

// raisesItself reports whether a statement has the form x = bound.Raise(name, x, ...), which does nothing
// in production.
func raisesItself(s *ast.AssignStmt) bool {
	call, ok := s.Rhs[0].(*ast.CallExpr)
	return ok && types.ExprString(call.Fun) == "bound.Raise" && types.ExprString(call.Args[1]) == types.ExprString(s.Lhs[0])
}

// excludedCall reports whether a call and its arguments are outside the population.
func (f *finder) excludedCall(call *ast.CallExpr) bool {
	callee := f.callee(call)
	switch {
	case callee == nil:
		return false
	case callee.Pkg() == nil:
		return callee.Name() == "panic"
	case callee.Pkg().Path() == "sync" && (callee.Name() == "Go" || callee.Name() == "Do"):
		return false // the argument is ordinary code
	}
	return callee.Name() == "Emit" || slices.Contains(excludedCallees, path.Base(callee.Pkg().Path())) || isMetric(call.Fun)
}

// formatsText reports whether a call ends with a format and its arguments.
func (f *finder) formatsText(call *ast.CallExpr) bool {
	s, ok := f.info.TypeOf(call.Fun).(*types.Signature)
	return ok && s.Variadic() && s.Params().Len() >= 2 && s.Params().At(s.Params().Len()-2).Name() == "format"
}

// needsDisabledRule reports whether a condition holds only if a replication rule is disabled, which
// never happens in production.
func (f *finder) needsDisabledRule(cond ast.Expr) bool {
	switch e := ast.Unparen(cond).(type) {
	case *ast.BinaryExpr:
		return e.Op == token.LAND && (f.needsDisabledRule(e.X) || f.needsDisabledRule(e.Y))
	case *ast.CallExpr:
		callee := f.callee(e)
		return callee != nil && callee.Pkg() != nil && callee.Pkg().Name() == "guard" && callee.Name() == "Out"
	}
	return false
}

// callee returns the named function, method or variable that a call invokes, or nil.
func (f *finder) callee(call *ast.CallExpr) types.Object {
	switch fun := ast.Unparen(call.Fun).(type) {
	case *ast.Ident:
		return f.info.Uses[fun]
	case *ast.SelectorExpr:
		return f.info.Uses[fun.Sel]
	}
	return nil
}

// isMetric reports whether an expression selects one of the metricFields.
func isMetric(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return slices.Contains(metricFields, strings.ToLower(e.Sel.Name)) || isMetric(e.X)
	case *ast.IndexExpr:
		return isMetric(e.X)
	}
	return false
}
