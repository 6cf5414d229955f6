// Finds what allocates in the functions marked `@hot` and in all that they call. It reads the source, because
// whether the JIT removes an allocation depends on how far it has compiled the function, so measuring would
// give another answer in each run. A call through an interface or a callback cannot be followed, so its
// target needs a mark of its own.

import { relative } from "node:path";
import * as ast from "typescript/ast";
import { API, type Project } from "typescript/async";
import { ROOT } from "./sources.ts";

/** The built-in functions and methods that return a new object or string. */
const CREATING = new RegExp(
  String.raw`^(?:String|(?:\w*Array|Buffer|Object|JSON|String)\.\w+)$|\.(?:${[
    "slice|subarray|concat|split|splice|substring|join|repeat|replace|replaceAll|trim|padStart|padEnd|decode",
    "map|flatMap|filter|with|toSorted|toReversed|toString|toFixed|toLowerCase|toUpperCase|keys|values",
    "entries|encode|exec|match|matchAll|bind|latin1Slice|utf8Slice",
  ].join("|")})$`,
);

const ALLOCATIONS: Readonly<Record<string, (node: ast.Node) => boolean>> = {
  object: (node) => ast.isNewExpression(node) || ast.isObjectLiteralExpression(node),
  array: ast.isArrayLiteralExpression,
  closure: (node) => ast.isArrowFunction(node) || ast.isFunctionExpression(node),
  spread: ast.isSpreadElement,
  iterator: (node) => ast.isForOfStatement(node) || ast.isForInStatement(node),
  string: (node) =>
    ast.isTemplateExpression(node) ||
    (ast.isBinaryExpression(node) &&
      node.operatorToken.getText().startsWith("+") &&
      [node.left, node.right].some(ast.isStringLiteral)),
};

/** The next statement or function may allocate if its comment says when, or that it serves rare events. */
const EXCEPTION = /@cold\b|\bAllocates only \S/;

const commentOf = (node: ast.Node): string => node.getSourceFile().text.slice(node.pos, node.getStart());
const bodyOf = (node: ast.Node): ast.Node | undefined => (node as { body?: ast.Node }).body;

function placeOf(node: ast.Node): string {
  const { fileName, text } = node.getSourceFile();
  return `${relative(ROOT, fileName)}:${text.slice(0, node.getStart()).split("\n").length}`;
}

function* nodesOf(node: ast.Node, skips: (node: ast.Node) => boolean): Generator<ast.Node> {
  if (skips(node)) return;
  yield node;
  const children: ast.Node[] = [];
  node.forEachChild((child) => void children.push(child));
  for (const child of children) yield* nodesOf(child, skips);
}

/** Counts the marked functions of the files, whose paths are absolute. Each allocation has the form
 *  `path:line what`, followed by the calls that lead to it. */
export async function checkHot(files: readonly string[]): Promise<{ marked: number; allocations: string[] }> {
  const api = new API({ cwd: ROOT });
  try {
    const program = await api.createProgram(files, { types: ["bun-types"] });
    const marked: ast.Node[] = [];
    for (const file of files)
      for (const node of nodesOf((await program.getSourceFile(file))!, () => false))
        if (bodyOf(node) !== undefined && /@hot\b/.test(commentOf(node))) marked.push(node);
    return {
      marked: marked.length,
      allocations: await Array.fromAsync(follow(program.getProject(), marked)),
    };
  } finally {
    await api.close();
  }
}

async function* follow({ checker }: Project, marked: readonly ast.Node[]): AsyncGenerator<string> {
  const isExempt = (node: ast.Node) => EXCEPTION.test(commentOf(node));
  // The loop also visits the functions that it adds to the map.
  const callers = new Map(marked.map((node) => [node, ""]));
  for (const [caller, path] of callers)
    for (const node of nodesOf(bodyOf(caller)!, isExempt)) {
      const what = Object.keys(ALLOCATIONS).find((name) => ALLOCATIONS[name]!(node));
      if (what !== undefined) yield `${placeOf(node)} ${what}${path}`;
      if (!ast.isCallExpression(node)) continue;
      const callee = await (await checker.getResolvedSignature(node)).declaration?.resolve();
      if (callee === undefined || callee.getSourceFile().isDeclarationFile) {
        if (CREATING.test(node.expression.getText())) yield `${placeOf(node)} copy${path}`;
      } else if (bodyOf(callee) !== undefined && !isExempt(callee) && !callers.has(callee))
        callers.set(callee, `, from ${placeOf(node)}${path}`);
    }
}
