// A virtual object that holds a list. An invocation that ran twice would add its value twice.
import * as restate from "@restatedev/restate-sdk";

const values = async (context) => (await context.get("values")) ?? [];
const add = async (context, value) => context.set("values", [...(await values(context)), value]);

await restate.serve({ services: [restate.object({ name: "Set", handlers: { add, values } })], port: 9080 });
console.log("ready");
