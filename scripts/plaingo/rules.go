package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

const (
	moveStatement = "put this statement on a line of its own, before the if"
	addBrackets   = "put brackets around this &&, because it is mixed with ||"
)

// finding is a place that breaks a rule.
type finding struct {
	at     token.Pos
	advice string
}

// check returns the findings in a file.
func check(file *ast.File) []finding {
	var found []finding
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.IfStmt:
			if node.Init != nil && !belongsInHeader(node.Init, node.Cond) {
				found = append(found, finding{node.Init.Pos(), moveStatement})
			}
		case *ast.BinaryExpr:
			for _, operand := range []ast.Expr{node.X, node.Y} {
				inner, isBinary := operand.(*ast.BinaryExpr)
				if node.Op == token.LOR && isBinary && inner.Op == token.LAND {
					found = append(found, finding{inner.Pos(), addBrackets})
				}
			}
		}
	}
	return found
}

// belongsInHeader reports whether statement only provides what condition tests. That is so for a declaration, and for
// the assignment of an operation that can fail, such as err = save() or value, ok = m[key].
func belongsInHeader(statement ast.Stmt, condition ast.Expr) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok {
		return false
	}
	isTested := func(result ast.Expr) bool { return uses(condition, result) }
	if assignment.Tok == token.DEFINE {
		return slices.ContainsFunc(assignment.Lhs, isTested)
	}
	last := assignment.Lhs[len(assignment.Lhs)-1]
	isError := strings.HasSuffix(strings.ToLower(types.ExprString(last)), "err")
	canFail := isError || len(assignment.Lhs) > 1
	return len(assignment.Rhs) == 1 && canFail && isTested(last)
}

// uses reports whether part occurs in condition.
func uses(condition, part ast.Expr) bool {
	for node := range ast.Preorder(condition) {
		if used, ok := node.(ast.Expr); ok && types.ExprString(used) == types.ExprString(part) {
			return true
		}
	}
	return false
}
