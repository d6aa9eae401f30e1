import { render } from "solid-js/web";
import { startRouter } from "./app/router";
import { language } from "./text/language";
import { App } from "./view/app";
import "./style/base.css";
import "./style/page.css";
import "./style/overview.css";
import "./style/panel.css";
import "./style/scope.css";
import "./style/forecast.css";
import "./style/shell.css";
import "./style/layout.css";
import "./style/form.css";

document.documentElement.lang = language;
startRouter();
render(() => <App />, document.getElementById("app")!);
