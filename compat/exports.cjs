// Prints the values and types that a TypeScript module exports, one per line.
// Usage: node exports.cjs TYPESCRIPT_PACKAGE FILE

const [compiler, file] = process.argv.slice(2);
const ts = require(compiler);

const program = ts.createProgram([file], { noLib: true, types: [] });
const checker = program.getTypeChecker();
const entry = checker.getSymbolAtLocation(program.getSourceFile(file));
for (const { name } of checker.getExportsOfModule(entry)) console.log(name);
