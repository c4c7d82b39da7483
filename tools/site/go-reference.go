// Writes the API reference of the Go library as Markdown, with a page for each package.
// Usage: go run go-reference.go MODULE_FOLDER OUTPUT_FOLDER
package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/format"
	"go/parser"
	"go/printer"
	"go/token"
	"log"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// The stubs in v1 are left out, because the gRPC reference describes them.
var packages = []string{"tidemark", "tidemark/tidemarktest", "tidemark/otel"}

type page struct {
	bytes.Buffer
	files *token.FileSet
	pkg   *doc.Package
	all   map[string]*doc.Package
}

func main() {
	check(os.MkdirAll(os.Args[2], 0o755))
	files, all := token.NewFileSet(), map[string]*doc.Package{}
	for _, importPath := range packages {
		all[importPath] = load(files, filepath.Join(os.Args[1], strings.TrimPrefix(importPath, "tidemark")), importPath)
	}
	for importPath, pkg := range all {
		p := &page{files: files, pkg: pkg, all: all}
		p.write()
		check(os.WriteFile(filepath.Join(os.Args[2], path.Base(importPath)+".md"), p.Bytes(), 0o644))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func load(set *token.FileSet, folder, importPath string) *doc.Package {
	names, err := filepath.Glob(filepath.Join(folder, "*.go"))
	check(err)
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(set, name, nil, parser.ParseComments)
		check(err)
		files = append(files, file)
	}
	pkg, err := doc.NewFromFiles(set, files, importPath)
	check(err)
	return pkg
}

func (p *page) write() {
	fmt.Fprintf(p, "# Go API: %s\n\nPackages:", p.pkg.ImportPath)
	for _, other := range packages {
		fmt.Fprintf(p, " [`%s`](%s.md)", other, path.Base(other))
	}
	p.WriteString("\n\n")
	p.text(p.pkg.Doc)
	p.examples(p.pkg.Examples)
	if values := slices.Concat(p.pkg.Consts, p.pkg.Vars); len(values) > 0 {
		p.WriteString("## Constants and variables\n\n")
		p.values(values)
	}
	p.functions("##", p.pkg.Funcs)
	for _, t := range p.pkg.Types {
		p.heading("##", t.Name)
		p.code(t.Decl)
		p.text(t.Doc)
		p.examples(t.Examples)
		p.values(slices.Concat(t.Consts, t.Vars))
		p.functions("###", slices.Concat(t.Funcs, t.Methods))
	}
}

// heading also writes the anchor that pkg.go.dev has for the name, which is the target of doc links.
func (p *page) heading(level, name string) {
	fmt.Fprintf(p, "%s %s <a id=%q></a>\n\n", level, name, name)
}

func (p *page) functions(level string, functions []*doc.Func) {
	for _, f := range functions {
		name := f.Name
		if receiver, _, _ := strings.Cut(strings.TrimPrefix(f.Recv, "*"), "["); receiver != "" {
			name = receiver + "." + name
		}
		p.heading(level, name)
		p.code(f.Decl)
		p.text(f.Doc)
		p.examples(f.Examples)
	}
}

func (p *page) values(values []*doc.Value) {
	for _, value := range values {
		for _, name := range value.Names {
			fmt.Fprintf(p, "<a id=%q></a>", name)
		}
		p.WriteString("\n\n")
		p.code(value.Decl)
		p.text(value.Doc)
	}
}

func (p *page) examples(examples []*doc.Example) {
	for _, example := range examples {
		fmt.Fprintf(p, "::: details Example %s\n\n", example.Suffix)
		p.text(example.Doc)
		p.code(&printer.CommentedNode{Node: example.Code, Comments: example.Comments})
		p.WriteString(":::\n\n")
	}
}

func (p *page) code(node any) {
	var source strings.Builder
	check(format.Node(&source, p.files, node))
	text := source.String()
	// The code of an example is the body of its function.
	if body, isBlock := strings.CutPrefix(text, "{"); isBlock {
		text = strings.TrimSpace(strings.ReplaceAll(strings.TrimSuffix(body, "}"), "\n\t", "\n"))
	}
	fmt.Fprintf(p, "```go\n%s\n```\n\n", text)
}

func (p *page) text(text string) {
	markdown := p.pkg.Printer()
	markdown.HeadingID = func(*comment.Heading) string { return "" }
	markdown.DocLinkURL = p.link
	p.Write(markdown.Markdown(p.pkg.Parser().Parse(text)))
	p.WriteString("\n")
}

func (p *page) link(link *comment.DocLink) string {
	if link.ImportPath == "tidemark/v1" {
		return "../../reference/grpc-api.md"
	}
	importPath := cmp.Or(link.ImportPath, p.pkg.ImportPath)
	if !slices.Contains(packages, importPath) {
		return link.DefaultURL("https://pkg.go.dev")
	}
	anchor := strings.TrimPrefix(link.Recv+"."+link.Name, ".")
	if link.Recv != "" && !hasMethod(p.all[importPath], link.Recv, link.Name) {
		// Fields and the methods of interfaces have no heading of their own.
		anchor = link.Recv
	}
	return path.Base(importPath) + ".md#" + anchor
}

func hasMethod(pkg *doc.Package, receiver, name string) bool {
	return slices.ContainsFunc(pkg.Types, func(t *doc.Type) bool {
		return t.Name == receiver && slices.ContainsFunc(t.Methods, func(f *doc.Func) bool { return f.Name == name })
	})
}
