package docpage

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
)

// Comments returns the comments of the types in Go source files, reworded for readers who do not see the
// code. The keys are "Type" and "Type.Field". A field's comment is at the end of its line, or else above it.
func Comments(files ...string) (map[string]string, error) {
	all := map[string]string{}
	for _, file := range files {
		tree, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		for _, decl := range tree.Decls {
			if d, ok := decl.(*ast.GenDecl); ok && d.Tok == token.TYPE {
				addComments(all, d)
			}
		}
	}
	return all, nil
}

func addComments(all map[string]string, d *ast.GenDecl) {
	for _, spec := range d.Specs {
		typ, ok := spec.(*ast.TypeSpec)
		if !ok {
			continue
		}
		name := typ.Name.Name
		all[name] = sentences(name, cmp.Or(typ.Doc, d.Doc))
		if structure, ok := typ.Type.(*ast.StructType); ok {
			for _, f := range structure.Fields.List {
				for _, field := range f.Names {
					all[name+"."+field.Name] = sentences(field.Name, cmp.Or(f.Comment, f.Doc))
				}
			}
		}
	}
}

// sentences returns a comment on one line, without the Go name that it begins with: "Limit is a rate limit"
// becomes "A rate limit." and "Rewrite changes the path" becomes "Changes the path."
func sentences(name string, comment *ast.CommentGroup) string {
	text := strings.Join(strings.Fields(comment.Text()), " ")
	if rest, found := strings.CutPrefix(text, name+" "); found {
		text = strings.TrimPrefix(strings.TrimPrefix(rest, "is "), "are ")
	}
	if text == "" {
		return ""
	}
	if first, _, _ := strings.Cut(text, " "); !strings.ContainsAny(first, "_,:(") { // a keyword keeps its case
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(text, ".") + "."
}
