// The default theme of VitePress, with the components that markdown.js uses.
import DefaultTheme from 'vitepress/theme';
import { LanguageTabs } from './language-tabs.js';
import { MermaidDiagram } from './mermaid-diagram.js';
import './style.css';

export default {
  extends: DefaultTheme,
  enhanceApp({ app }) {
    app.component('LanguageTabs', LanguageTabs).component('MermaidDiagram', MermaidDiagram);
  },
};
