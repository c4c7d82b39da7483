/**
 * What a handler of the application can return: anything. A promise is awaited, and the result is ignored. Unlike `unknown`, this type lets the
 * compiler infer `Promise<void>` for `new Promise(...)`.
 */
// oxlint-disable-next-line typescript/no-invalid-void-type, typescript/no-generated-empty-object-type -- together they include every value
export type HandlerResult = Promise<void> | NonNullable<unknown> | null | undefined | void;
