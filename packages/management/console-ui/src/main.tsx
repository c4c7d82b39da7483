import { render } from 'preact';
import { App } from './app/app.tsx';

document.body.replaceChildren();
render(<App />, document.body);
